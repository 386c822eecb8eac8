// Calls catalog.py through the types that openapi_test.py generates as api.d.ts.

import assert from "node:assert/strict";
import createClient from "openapi-fetch";
import type { components, paths } from "./api.js";

const [baseUrl, token, seconds] = process.argv.slice(2);
const wait = Number(seconds);
const client = createClient<paths>({ baseUrl, headers: { Authorization: `Bearer ${token}` } });
const path = { key: "a/b c?é%" };
const item: components["schemas"]["Item"] = { title: "tea", place: [1, "x"] };

const early = await client.GET("/Shelf/{key}/first", { params: { path } });
assert.equal(early.error?.type, "urn:ovid:problem:not-yet");

const waiting = client.GET("/Shelf/{key}/first", { params: { path, query: { wait } } });
const params = { path, header: { "Idempotency-Key": "once" } };
for (const _ of [1, 2]) {
  assert.equal((await client.POST("/Shelf/{key}/put", { params, body: { item } })).data, 1);
}
const size: "S" | "L" | undefined = (await waiting).data?.size;
assert.equal(size, "S");

const none = { item, count: 0 };
const refused = await client.POST("/Shelf/{key}/put", { params: { path }, body: none });
assert.equal(refused.error?.detail, "too few");
assert.equal((await client.POST("/Shelf/{key}/clear", { params: { path } })).data, null);

const categories = [{ name: "drinks", children: [{ name: "tea", children: [] }] }];
const filed = await client.POST("/Shelf/{key}/file", { params: { path }, body: { categories } });
const leaf: string | undefined = filed.data?.[0].children[0].name;
assert.equal(leaf, "tea");

type Query = paths["/Shelf/{key}/echo"]["get"]["parameters"]["query"];
const echo = async (query: Query) =>
  (await client.GET("/Shelf/{key}/echo", { params: { path, query } })).data;
assert.equal(await echo({ words: ["1"], limit: null }), "a/b c?é% ['1'] [] None None");
assert.equal(
  await echo({ words: ["a,b", "c&d"], sizes: ["L"], limit: 2, like: JSON.stringify(item) }),
  "a/b c?é% ['a,b', 'c&d'] ['LARGE'] 2 tea",
);

// @ts-expect-error: The size is not a member of the enumeration.
const wrong: components["schemas"]["Item"] = { title: "tea", size: "XL" };
const invalid = await client.POST("/Shelf/{key}/put", { params: { path }, body: { item: wrong } });
assert.equal(invalid.error?.status, 400);

const stranger = createClient<paths>({ baseUrl });
assert.equal((await stranger.GET("/Shelf/{key}/first", { params: { path } })).error?.status, 401);
