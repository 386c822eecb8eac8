// The schemas and signatures with which a class declares its `api`.

import { fail, InvalidCall, isRecord, own, show } from "./errors.mjs";
import { decode, encode } from "./values.mjs";

export const string = { type: "string" };
export const integer = { type: "integer" };
export const number = { type: "number" };
export const boolean = { type: "boolean" };
export const json = {};
export const oneOf = (...values) => ({ enum: values });
export const array = (items) => ({ type: "array", items });
export const record = (values) => ({ type: "object", additionalProperties: values });
export const nullable = (schema) => ({ anyOf: [schema, { type: "null" }] });
export const withDefault = (schema, value) => ({ ...schema, default: value });
export const object = (properties) => ({
  type: "object",
  properties,
  required: Object.keys(properties).filter((key) => !("default" in properties[key])),
  additionalProperties: false,
});

function checkDescription(text) {
  return typeof text === "string" ? text : fail(`a description is a string, not ${show(text)}`);
}

export function withDescription(schema, text) {
  if (!isRecord(schema)) fail(`withDescription expects a schema first, not ${show(schema)}`);
  return { ...schema, description: checkDescription(text) };
}

export function named(name, schema, text = schema?.description ?? "") {
  if (typeof name !== "string" || name === "" || !isRecord(schema)) {
    fail('named expects a name and a schema, as in ovid.named("Line", ovid.object({ ... }))');
  }
  const copy = { ...schema, "x-ovid-type": { name, description: checkDescription(text) } };
  if (copy.description === text) delete copy.description;
  return copy;
}

const IS_OF_TYPE = {
  array: Array.isArray,
  boolean: (value) => typeof value === "boolean",
  integer: Number.isSafeInteger,
  null: (value) => value === null,
  number: Number.isFinite,
  object: isRecord,
  string: (value) => typeof value === "string",
};

/** Checks parsed JSON against a schema, and returns it with the defaults filled in. */
export function conform(schema, value, path) {
  if (value === undefined) {
    if (!("default" in schema)) fail(`${path} is missing`, InvalidCall);
    value = decode(encode(schema.default, path));
  }
  if (schema.anyOf) return value === null ? null : conform(schema.anyOf[0], value, path);
  if (schema.enum?.includes(value) === false || IS_OF_TYPE[schema.type]?.(value) === false) {
    const expected = schema.type === "integer" ? "a safe integer" : schema.type;
    fail(`${path} is ${show(value)}; expected ${expected ?? show(schema.enum)}`, InvalidCall);
  }
  if (schema.items) return value.map((item, at) => conform(schema.items, item, `${path}[${at}]`));
  if (schema.type !== "object") return value;
  const { properties = {}, additionalProperties } = schema;
  for (const key of Object.keys({ ...properties, ...value })) {
    const inner = own(properties, key) ?? additionalProperties;
    if (!inner) fail(`${path}.${key} is unknown`, InvalidCall);
    value[key] = conform(inner, value[key], `${path}.${key}`);
  }
  return value;
}

export class Signature {
  constructor(access, parameters, result, description) {
    if (!parameters.every((each) => typeof each?.[0] === "string" && isRecord(each[1]))) {
      fail(`ovid.${access} expects parameters such as ["count", ovid.integer]`);
    }
    if (!isRecord(result)) fail("returns expects a schema, such as ovid.integer");
    // A mistake within a schema, as in ovid.array(String), would otherwise disable its check.
    for (const [name, schema] of parameters) encode(schema, `the schema of ${name}`);
    encode(result, "the schema of the result");
    Object.assign(this, { access, parameters, result, description });
  }

  returns(schema) {
    return new Signature(this.access, this.parameters, schema, this.description);
  }

  describe(text) {
    return new Signature(this.access, this.parameters, this.result, checkDescription(text));
  }
}

export const publicMethod = (...parameters) =>
  new Signature("public", parameters, { type: "null" });
export const query = (...parameters) => new Signature("query", parameters, json);
