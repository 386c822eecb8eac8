// The schemas and signatures with which a class declares its `api`.

import {
  fail,
  isRecord,
  mapValues,
  Mismatch,
  OTHER_COPY,
  own,
  show,
  unlessThrown,
} from "./errors.mjs";
import { accepted, jsonSchemaOf, validate } from "./standard-schema.mjs";
import { copyOf, encode, encodeForClient, pathOf } from "./values.mjs";

// A schema is a JSON Schema. These further keys say what that cannot, and Ovid never gets them.
// All copies of the library in a process share the keys, so their descriptions must not change.
const keyFor = (description) => Symbol.for(`ovid: ${description}`);
const STANDARD = keyFor("the Standard Schema that takes the place of all checks");
const CLASS = keyFor("Date, Map or Set");
const IS_OPTIONAL = keyFor("whether the value may be undefined");

/** Up to Ovid 0.6.0, each copy had private keys with the same descriptions. */
const isPrivateKey = (key) => [STANDARD, CLASS, IS_OPTIONAL].includes(keyFor(key.description));

/** Ovid fills in this default for an omitted parameter, if null is one of its values. */
const OMITTED = { $omitted: true };

const adapted = (schema) => (schema?.["~standard"] ? { [STANDARD]: schema["~standard"] } : schema);

function checked(given, owner) {
  const schema = adapted(given);
  return isRecord(schema) ? schema : fail(`${owner} expects a schema first, not ${show(schema)}`);
}

const mayBeUndefined = (schema) =>
  schema[IS_OPTIONAL] ||
  (schema[STANDARD] ? accepted(schema[STANDARD], undefined) : schema.anyOf?.some(mayBeUndefined));

export const string = { type: "string" };
export const integer = { type: "integer" };
export const number = { type: "number" };
export const boolean = { type: "boolean" };
export const json = {};
export const date = { type: "string", format: "date-time", [CLASS]: "Date" };
export const oneOf = (...values) => ({ enum: values });
export const array = (items) => ({ type: "array", items: adapted(items) });
export const set = (items) => ({ ...array(items), uniqueItems: true, [CLASS]: "Set" });
export const record = (values) => ({ type: "object", additionalProperties: adapted(values) });
export const nullable = (schema) => ({ anyOf: [adapted(schema), { type: "null" }] });
export const optional = (schema) => ({ ...checked(schema, "optional"), [IS_OPTIONAL]: true });
export const withDefault = (schema, value) => ({
  ...checked(schema, "withDefault"),
  default: value,
});
export const object = (properties) => ({
  type: "object",
  properties: mapValues(properties, adapted),
  additionalProperties: false,
});

export function map(keys, values) {
  const isKey = keys?.enum || (["string", "integer"].includes(keys?.type) && !keys[CLASS]);
  if (isKey && isRecord(keys) && values)
    return { ...record(values), propertyNames: keys, [CLASS]: "Map" };
  fail("map expects keys and values, as in ovid.map(ovid.string, ovid.integer)");
}

function checkDescription(text) {
  return typeof text === "string" ? text : fail(`a description is a string, not ${show(text)}`);
}

export function withDescription(schema, text) {
  return { ...checked(schema, "withDescription"), description: checkDescription(text) };
}

export function named(name, given, text = given?.description ?? "") {
  const schema = adapted(given);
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

const CLOCK = String.raw`(?:[01]\d|2[0-3]):[0-5]\d`;
const RFC_3339 = new RegExp(
  String.raw`^(\d{4}-\d\d-\d\d)T${CLOCK}:[0-5]\d(?:\.\d+)?(?:Z|[-+]${CLOCK})$`,
  "i",
);

function dateOf(value, path) {
  if (value instanceof Date) return value;
  const [, day] = (typeof value === "string" && RFC_3339.exec(value)) || [];
  // The constructor of Date would take February 30 for a day in March.
  if (day && new Date(day).toJSON()?.startsWith(day)) return new Date(value.toUpperCase());
  const expected = 'expected a date and time such as "2030-01-02T03:04:05Z"';
  fail(`${path} is ${show(value)}; ${expected}`, Mismatch);
}

/** Returns the entries of a Map, or of the object that a client has sent in its place. */
function entriesOf(value, keys) {
  if (value instanceof Map) return [...value];
  const isNumber = (key) =>
    String(Number(key)) === key && (keys.type === "integer" || keys.enum?.includes(Number(key)));
  return Object.entries(value).map(([key, item]) => [isNumber(key) ? Number(key) : key, item]);
}

/**
 * Checks a decoded value against a schema, and returns it with its defaults, dates, maps and sets.
 * It may change the value. Standard Schemas apply unless `isValidated`, since transforms run once.
 * A value that `isValidated` keeps unknown properties, because newer code may have added them.
 */
export function conform(schema, value, path, isValidated = false) {
  const inner = (...args) => conform(...args, isValidated);
  if (value === undefined && "default" in schema) value = copyOf(schema.default, path);
  if (value === undefined && schema[IS_OPTIONAL]) return undefined;
  if (schema[STANDARD]) return isValidated ? value : validate(schema[STANDARD], value, path);
  if (schema.anyOf) return value === null ? null : inner(schema.anyOf[0], value, path);
  if (value === undefined) fail(`${path} is missing`, Mismatch);
  if (schema[CLASS] === "Date") return dateOf(value, path);
  if (schema[CLASS] === "Set" && value instanceof Set) value = [...value];
  if (schema[CLASS] === "Map" && (value instanceof Map || isRecord(value))) {
    const { propertyNames: keys, additionalProperties: values } = schema;
    return new Map(
      entriesOf(value, keys).map(([key, item]) => [
        inner(keys, key, `a key of ${path}`),
        inner(values, item, pathOf(path, key)),
      ]),
    );
  }
  if (schema.enum?.includes(value) === false || IS_OF_TYPE[schema.type]?.(value) === false) {
    const expected = schema.type === "integer" ? "a safe integer" : schema.type;
    fail(`${path} is ${show(value)}; expected ${expected ?? show(schema.enum)}`, Mismatch);
  }
  if (schema.items) {
    const items = value.map((item, at) => inner(schema.items, item, `${path}[${at}]`));
    return schema[CLASS] === "Set" ? new Set(items) : items;
  }
  if (schema.type !== "object") return value;
  const { properties = {}, additionalProperties } = schema;
  for (const key of Object.keys({ ...properties, ...value })) {
    const declared = own(properties, key) ?? additionalProperties;
    if (!declared && isValidated) continue;
    if (!declared) fail(`${path}.${key} is unknown`, Mismatch);
    const item = inner(declared, value[key], `${path}.${key}`);
    if (item !== undefined) value[key] = item;
  }
  return value;
}

/** Returns the JSON Schema of the "input" or the "output" of a schema. */
function described(schema, side, path) {
  // A mistake, as in ovid.array(String), would otherwise disable a check.
  if (!isRecord(schema)) fail(`${path} is ${show(schema)}; expected a schema`);
  if (Object.getOwnPropertySymbols(schema).some(isPrivateKey)) {
    fail(`${path} comes from ${OTHER_COPY}`);
  }
  const inner = (each, name) => described(each, side, `${path}.${name}`);
  const result = Object.fromEntries(Object.entries(schema));
  for (const name of ["items", "additionalProperties", "propertyNames"]) {
    if (name in schema && schema[name] !== false) result[name] = inner(schema[name], name);
  }
  if (schema.anyOf) result.anyOf = schema.anyOf.map((each) => inner(each, "anyOf"));
  if (schema.properties) {
    result.properties = mapValues(schema.properties, inner);
    result.required ??= Object.entries(schema.properties)
      .filter(([, each]) => !("default" in each) && !mayBeUndefined(each))
      .map(([name]) => name);
  }
  for (const name of ["default", "enum"].filter((each) => each in schema)) {
    result[name] = JSON.parse(encodeForClient(schema[name], `${path}.${name}`));
  }
  return schema[STANDARD] ? { ...jsonSchemaOf(schema[STANDARD], side, path), ...result } : result;
}

function orNull({ description, ...schema }) {
  return { anyOf: [schema, { type: "null" }], description };
}

/** A declared parameter. Ovid knows only those that have a value, or else a default. */
class Parameter {
  #absence; // The JSON of the default that stands for undefined, if there is one.

  constructor(name, given) {
    const schema = adapted(given);
    Object.assign(this, { name, schema });
    this.described = described(schema, "input", `the schema of ${name}`);
    if ("default" in schema || !mayBeUndefined(schema)) return;
    const { default: fallback, ...rest } = this.described;
    const outcomeOf = (value) => unlessThrown(() => encode(conform(schema, value, name), name));
    // zod neither checks nor transforms a default, so a client cannot always send it.
    if (fallback !== undefined && outcomeOf(copyOf(fallback, name)) === outcomeOf(undefined))
      return;
    const takesNull = outcomeOf(null) !== undefined;
    this.described = takesNull ? { ...rest, default: OMITTED } : { ...orNull(rest), default: null };
    this.#absence = this.described.default;
  }

  /** Returns the argument that a client has meant. */
  fromClient(value) {
    const isAbsent = this.#absence === null ? value === null : this.#absence && value?.$omitted;
    return isAbsent ? undefined : value;
  }

  /** Returns a valid argument with its defaults. Unlike `conform`, it runs no transform. */
  withDefaults(value) {
    const { name, schema, described } = this;
    const isDescribed = !("default" in schema) && this.#absence === undefined;
    const given = value === undefined && isDescribed ? described.default : value;
    return conform(schema, given, name, true);
  }

  /** Returns what a client sends for an argument. */
  forClient(value) {
    return value === undefined ? this.described.default : value;
  }
}

function parametersOf(access, pairs) {
  if (pairs.every((each) => typeof each?.[0] === "string" && isRecord(adapted(each[1])))) {
    return pairs.map(([name, schema]) => new Parameter(name, schema));
  }
  fail(`ovid.${access} expects parameters such as ["count", ovid.integer]`);
}

export class Signature {
  constructor(access, parameters, given, description) {
    const result = adapted(given);
    if (!isRecord(result)) fail("returns expects a schema, such as ovid.integer");
    const output = described(result, "output", "the schema of the result");
    const isOptional = Boolean(mayBeUndefined(result));
    Object.assign(this, { access, parameters, result, description, isResultOptional: isOptional });
    this.describedResult = isOptional ? orNull(output) : output;
  }

  returns(schema) {
    if (this.access === "signal") fail("a signal has no `returns`; its caller gets true or false");
    return new Signature(this.access, this.parameters, schema, this.description);
  }

  describe(text) {
    return new Signature(this.access, this.parameters, this.result, checkDescription(text));
  }
}

export const publicMethod = (...parameters) =>
  new Signature("public", parametersOf("public", parameters), { type: "null" });
export const query = (...parameters) =>
  new Signature("query", parametersOf("query", parameters), json);
export const signal = (...parameters) =>
  new Signature("signal", parametersOf("signal", parameters), boolean);
