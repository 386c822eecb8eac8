// Adapts schemas of zod and of other libraries that implement https://standardschema.dev.

import {
  digest32,
  fail,
  isObject,
  mapValues,
  Mismatch,
  pathThrough,
  reasonOf,
  unlessThrown,
} from "./errors.mjs";

const SCHEMA_MAPS = ["properties", "patternProperties", "dependentSchemas"];
const DATA_KEYWORDS = ["const", "default", "enum", "examples"];

/** Returns the library's `{ value }` or `{ issues }`, or undefined if it wants to wait. */
function validateAtOnce(standard, value) {
  const result = standard.validate(value);
  if (typeof result.then !== "function") return result;
  result.then(undefined, () => {});
  return undefined;
}

/** Returns what the schema makes of a value, with its refinements and transforms. */
export function validate(standard, value, path) {
  const result =
    validateAtOnce(standard, value) ??
    fail(`the schema of ${path} is async, or has thrown; only a task may be async`);
  if (!result.issues) return result.value;
  const [{ message, path: parts = [] }] = result.issues;
  const keys = Array.from(parts, (part) => (isObject(part) ? part.key : part));
  fail(`${path}${pathThrough(keys)}: ${message}`, Mismatch);
}

/** Returns `{ value }` if the schema accepts this value, and otherwise undefined. */
export function accepted(standard, value) {
  const result = unlessThrown(() => validateAtOnce(standard, value));
  return result?.issues ? undefined : result;
}

/** Replaces each `$ref`, which the worker protocol lacks. `open` has the enclosing references. */
function inlined(schema, root, open) {
  if (Array.isArray(schema)) return schema.map((each) => inlined(each, root, open));
  if (!isObject(schema)) return schema;
  const { $ref: reference, ...keywords } = schema;
  const result = typeof reference === "string" ? referredTo(reference, root, open) : {};
  for (const [keyword, value] of Object.entries(keywords)) {
    if (["$schema", "$defs", "$id", "id"].includes(keyword)) continue;
    if (DATA_KEYWORDS.includes(keyword)) result[keyword] = value;
    else if (!SCHEMA_MAPS.includes(keyword)) result[keyword] = inlined(value, root, open);
    else result[keyword] = mapValues(value, (each) => inlined(each, root, open));
  }
  // Tests draw arguments between the inclusive bounds.
  if (result.type === "integer" && Number.isFinite(result.exclusiveMinimum)) {
    result.minimum = Math.max(result.minimum ?? -Infinity, Math.floor(result.exclusiveMinimum) + 1);
  }
  if (result.type === "integer" && Number.isFinite(result.exclusiveMaximum)) {
    result.maximum = Math.min(result.maximum ?? Infinity, Math.ceil(result.exclusiveMaximum) - 1);
  }
  return result;
}

function referredTo(reference, root, open) {
  const [, ...names] = reference.split("/").map((n) => n.replace(/~1/g, "/").replace(/~0/g, "~"));
  const target = names.reduce((inner, name) => inner?.[name], root) ?? {};
  const name = names.at(-1) ?? "__root"; // zod begins the names that it invents with "__".
  const id = digest32(JSON.stringify(target));
  return {
    ...(!open.includes(reference) && inlined(target, root, [...open, reference])),
    ...(!name.startsWith("__") && { "x-ovid-type": { name, id } }),
  };
}

/** Returns the JSON Schema of a schema's "input" or "output". */
export function jsonSchemaOf(standard, side, path) {
  const problem = `${path} gives no JSON Schema`;
  if (!standard.jsonSchema) {
    fail(`${problem}; its library must implement Standard JSON Schema, as zod does since 4.2`);
  }
  let root;
  try {
    root = standard.jsonSchema[side]({ target: "draft-2020-12" });
  } catch (error) {
    fail(`${problem}: ${reasonOf(error)}; for a Date, Map or Set use ovid.date, map or set`);
  }
  return inlined(root, root, ["#"]);
}
