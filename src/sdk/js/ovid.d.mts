// The API of ovid.mjs, for TypeScript 4.8 and later.

// These keys exist only in types. Unlike symbols, they are equal in all copies of the library.
declare const valueType: "~ovid.valueType";
declare const inputType: "~ovid.inputType";
declare const inputsType: "~ovid.inputsType";
declare const signatureType: "~ovid.signatureType";
declare const outsideType: "~ovid.outsideType";
declare const workflowType: "~ovid.workflowType";

// This merges with the full declaration, if the project has the types of Node.js or of the DOM.
declare global {
  interface AbortSignal {
    readonly aborted: boolean;
    readonly reason: any;
    throwIfAborted(): void;
  }
}

/** A value that JSON can express. */
export type Json = null | boolean | number | string | Json[] | { [key: string]: Json };

/** A JSON Schema for the values of type `T`. Callers pass `Input`, which a transform changes. */
export interface Schema<T = unknown, Input = T> {
  readonly [valueType]: T;
  readonly [inputType]: Input;
}

/**
 * A schema of zod or of another library. It must also implement Standard JSON Schema. Refinements,
 * defaults and transforms apply, and must be deterministic and synchronous. Callers pass the value
 * as it is before any transform. A schema without a JSON Schema, such as `z.date()`, is an error at
 * the start.
 */
export interface StandardSchema<T = unknown, Input = T> {
  readonly "~standard": {
    readonly types?: { readonly input: Input; readonly output: T } | undefined;
    readonly jsonSchema: object;
  };
}

/** One of Ovid's schemas, or one of another library. */
export type AnySchema = Schema | StandardSchema;

/** The type of a schema's values: `Infer<typeof address>`. */
export type Infer<S> = S extends Schema<infer T, unknown> | StandardSchema<infer T, unknown>
  ? T
  : never;
type Input<S> = S extends Schema<unknown, infer T> | StandardSchema<unknown, infer T> ? T : never;
type Adapted<S> = Schema<Infer<S>, Input<S>>;

type OptionalKeys<T> = { [K in keyof T]: undefined extends T[K] ? K : never }[keyof T];
type Flat<T> = { [K in keyof T]: T[K] };
type WithOptional<T> = Flat<Omit<T, OptionalKeys<T>> & Partial<Pick<T, OptionalKeys<T>>>>;

/** Any string. */
export const string: Schema<string>;
/** An integer of at most 53 bits, which JavaScript represents exactly. */
export const integer: Schema<number>;
/** A finite number. A client's number is rejected if JavaScript would change its digits. */
export const number: Schema<number>;
/** True or false. */
export const boolean: Schema<boolean>;
/** Any JSON value. */
export const json: Schema<Json>;
/**
 * Clients send and get a string of RFC 3339. It needs an offset, and digits beyond milliseconds are
 * dropped.
 */
export const date: Schema<Date>;
/** One of these values: `ovid.oneOf("S", "L")`. */
export function oneOf<T extends string | number>(...values: T[]): Schema<T>;
/** An array whose items all fit one schema. */
export function array<S extends AnySchema>(items: S): Schema<Infer<S>[], Input<S>[]>;
/** Clients send and get an array. */
export function set<S extends AnySchema>(items: S): Schema<Set<Infer<S>>, Set<Input<S>>>;
/** An object with any keys. */
export function record<S extends AnySchema>(
  values: S,
): Schema<Record<string, Infer<S>>, Record<string, Input<S>>>;
/**
 * Clients send and get an object. The keys are `string`, `integer` or `oneOf`. A Map from a client
 * arrives with its keys sorted.
 */
export function map<K extends string | number, S extends AnySchema>(
  keys: Schema<K>,
  values: S,
): Schema<Map<K, Infer<S>>, Map<K, Input<S>>>;
/** An object with exactly these keys, apart from the optional ones. */
export function object<P extends Record<string, AnySchema>>(
  properties: P,
): Schema<
  WithOptional<{ [K in keyof P]: Infer<P[K]> }>,
  WithOptional<{ [K in keyof P]: Input<P[K]> }>
>;
/**
 * Also allows null. A query's URL cannot express null for a string or a date, so use `optional`
 * there.
 */
export function nullable<S extends AnySchema>(schema: S): Schema<Infer<S> | null, Input<S> | null>;
/**
 * Lets a caller omit a parameter or a property, which is then undefined. An undefined result
 * arrives as null.
 */
export function optional<S extends AnySchema>(
  schema: S,
): Schema<Infer<S> | undefined, Input<S> | undefined>;
/** Lets a client omit a parameter or a property. It then has `value`. */
export function withDefault<S extends AnySchema>(schema: S, value: Input<S>): Adapted<S>;
/** Describes a parameter or a property in the OpenAPI document. */
export function withDescription<S extends AnySchema>(schema: S, text: string): Adapted<S>;
/** Makes a schema a named type of the OpenAPI document, and so of generated clients. */
export function named<S extends AnySchema>(
  name: string,
  schema: S,
  description?: string,
): Adapted<S>;

type Parameter = readonly [name: string, schema: AnySchema];
type Values<P extends Parameter[]> = { [I in keyof P]: Infer<P[I][1]> };
type Inputs<P extends Parameter[]> = { [I in keyof P]: Input<P[I][1]> };

/** How clients call a method. The method gets `Args`, and its callers pass `Given`. */
export interface Signature<Access, Args extends unknown[], Result, Given = Args> {
  /** The kind of method: "public", "query" or "signal". */
  readonly access: Access;
  readonly [signatureType]: (...args: Args) => Result;
  readonly [inputsType]: Given;
  /** Declares the result. By default a public method has none, and a query returns any value. */
  returns<S extends AnySchema>(schema: S): Signature<Access, Args, Input<S>, Given>;
  /** Describes the method in the OpenAPI document. */
  describe(text: string): Signature<Access, Args, Result, Given>;
}

/**
 * Lets clients call a method: `static api = { add: ovid.public(["count", ovid.integer]) }`.
 * The parameters must be in the method's order. A method that returns a value needs
 * `.returns(schema)`.
 */
declare function publicMethod<P extends Parameter[]>(
  ...parameters: P
): Signature<"public", Values<P>, void | undefined, Inputs<P>>;
export { publicMethod as public };

/**
 * Like `public`, for a method that only reads, and may throw `NotYet`. Without `.returns`, a client
 * gets plain JSON, in which dates are strings.
 */
export function query<P extends Parameter[]>(
  ...parameters: P
): Signature<"query", Values<P>, unknown, Inputs<P>>;

/** How a signal is declared. It has no `returns`, because its caller gets true or false. */
export interface SignalSignature<Args extends unknown[], Given = Args> extends Omit<
  Signature<"signal", Args, unknown, Given>,
  "returns" | "describe"
> {
  /** Describes the signal in the OpenAPI document. */
  describe(text: string): this;
}

/**
 * Declares a signal of a workflow, for clients and entities. Its method may read the fields and
 * throw `Refused`. It returns the value that `receive` gets. Its caller gets false if the workflow
 * has finished. Otherwise it gets true, even if the workflow never receives the signal.
 */
export function signal<P extends Parameter[]>(
  ...parameters: P
): SignalSignature<Values<P>, Inputs<P>>;

declare const unstorable: unique symbol;

/** No value has this type. It marks the part of a type that cannot be stored. */
interface CannotBeStored {
  readonly [unstorable]: never;
}

/** `T` fits this type unless it has a function, a method, a bigint, a symbol or a table. */
type Stored<T> = unknown extends T
  ? T
  : T extends string | number | boolean | null | undefined | void | Date
    ? T
    : T extends Function | bigint | symbol | Table<any, any> | Promise<unknown>
      ? CannotBeStored
      : T extends ReadonlyMap<infer K, infer V>
        ? ReadonlyMap<Stored<K>, Stored<V>>
        : T extends ReadonlySet<infer Item>
          ? ReadonlySet<Stored<Item>>
          : T extends readonly (infer Item)[]
            ? readonly Stored<Item>[]
            : { [K in keyof T]: Stored<T[K]> };

/** No value fits this type unless `T` can be stored. */
type IfStored<T, Problem> = [T] extends [Stored<T>] ? unknown : Problem;

/** A key has at most 1,024 bytes, where a number counts as 8 and must be a safe integer. */
export type TableKey = string | number | readonly (string | number)[];

/** The first items of a tuple. */
type Leading<K> = K extends readonly [...infer Head, unknown]
  ? Readonly<K> | Leading<Head>
  : K extends readonly unknown[]
    ? Readonly<K>
    : K;

/** Selects keys of a table. For tuples, a bound may be shorter than the keys. */
export interface Bounds<K> {
  /** The keys from this one on. */
  readonly start?: Leading<K> | null | undefined;
  /** The keys below this one. */
  readonly before?: Leading<K> | null | undefined;
  /** The strings that begin with this string, or the tuples that begin with these items. */
  readonly prefix?:
    (K extends number ? never : K extends string ? string : Leading<K>) | null | undefined;
}

/** Selects entries of a table, and their order. */
export interface Range<K> extends Bounds<K> {
  /** Begins with the last key. */
  readonly reverse?: boolean | undefined;
  /** Returns at most so many entries. */
  readonly limit?: number | undefined;
}

/**
 * An ordered map, whose entries Ovid stores and reads one by one. It can only be the default of an
 * entity's field: `messages = new ovid.Table<number, Message>()`.
 *
 * A key is a string, a safe integer, or an array of those, which is compared by its items.
 * A value that is changed in place is stored. A value may have 1 MiB of JSON, and its type is not
 * checked at run time. A step reads at most 50,000 entries. `new Map(table)` makes an ordinary
 * copy.
 */
export class Table<K extends TableKey = any, V = any> {
  /**
   * With `ovid.integer` or `ovid.string`, the table checks the type of its keys at run time. A
   * table that replaces an object needs this if all its keys look like integers.
   */
  constructor(keys?: Schema<K>);
  /** The number of entries. */
  get size(): number;
  /** Returns the key's value, or undefined if the table lacks the key. */
  get(key: K): V | undefined;
  /** Returns whether the table has the key. */
  has(key: K): boolean;
  /** Stores a value, which does not count as a read. */
  set(key: K, value: V): this;
  /** Removes an entry. It reads the entry, to return whether it existed. */
  delete(key: K): boolean;
  /** Removes all entries without reading them. A step may call it 256 times. */
  clear(): void;
  /** Counts keys in logarithmic time, and reads no entries. */
  count(bounds?: Bounds<K>): number;
  /** Returns the keys of a range, in order. A loop over the array may change the table. */
  keys(range?: Range<K>): K[];
  /** Like `keys`, for the values. */
  values(range?: Range<K>): V[];
  /** Like `keys`, for pairs of a key and its value. */
  entries(range?: Range<K>): [K, V][];
  /** Reads the whole table, and calls `action` for each entry, with `self` as its `this`. */
  forEach(action: (value: V, key: K, table: this) => void, self?: unknown): void;
  /** Reads the whole table, in the order of its keys. */
  [Symbol.iterator](): IterableIterator<[K, V]>;
}

/**
 * Declines a call or ends a task on purpose. The message is the reason. A workflow recognizes a
 * subclass with `instanceof`, but gets only its message.
 */
export class Refused extends Error {
  /** Keeps the stored name of a subclass that was renamed. */
  static storedAs?: string;
}

/** The timeout of a `receive`, `within` or `first` has passed, or a child has ended with this. */
export class TimedOut extends Refused {
  /**
   * Whether this await's own timeout has passed. It is false if the awaited child has ended with
   * this error, so that there is nothing left to wait for.
   */
  readonly isOwn: boolean;
}

/** The `sleep` and `receive` of a cancelled workflow throw this, and so does a cancelled child. */
export class Cancelled extends Refused {}

/**
 * A workflow's task has given up. This is no `Refused`, because the work may have happened. An
 * await also throws it for a cancelled task, for work that an operator has dropped, and for a
 * result that does not fit into the workflow's state. If it is not caught, the step fails.
 */
export class GaveUp extends Error {}

/** A query has no answer yet. A caller that waits asks again. */
export class NotYet extends Error {}

/**
 * A client's call has failed. An error of this class itself means that the call was executed, but
 * that its result cannot be decoded.
 */
export class CallError extends Error {}

/**
 * The type, the method, an argument or the token is wrong. The call has changed nothing. A query
 * also throws it if none of the addresses is an Ovid gateway.
 */
export class InvalidCall extends CallError {}

/** The handler has thrown, hung or crashed. The call has changed nothing. */
export class HandlerFailed extends CallError {}

/** No box has executed the call within its timeout. */
export class NotExecuted extends CallError {}

/** The call may have been executed. To find out, repeat it with the same idempotency key. */
export class OutcomeUnknown extends CallError {
  constructor(message: string, idempotencyKey: string, options?: { cause?: unknown });
  /** The key of the call, which Ovid remembers for an hour by default. */
  readonly idempotencyKey: string;
}

/**
 * Fails an attempt of a task, and replaces the back-off before the next one. The attempt counts
 * towards the task's `attempts`.
 */
export class RetryAfter extends Error {
  /** It throws a `RangeError` unless the delay is from 0 seconds to 100 years. */
  constructor(seconds: number, reason?: string, options?: { cause?: unknown });
  /** The delay before the next attempt. */
  readonly seconds: number;
}

/** Random numbers that repeat with a simulation's seed, and whose alternatives `explore` tries. */
export interface Random {
  /** Returns an integer from 0 to `count - 1`. */
  int(count: number): number;
  /** Returns one of the items. */
  choice<T>(items: readonly T[]): T;
  /** Like `Math.random`. */
  float(): number;
}

/** The first argument of a task. */
export interface Attempt {
  /** It is equal in all attempts, but changes if work is repeated after a restore. */
  readonly id: string;
  /** It counts from 1. After the crash of a box, a number can occur twice. */
  readonly attempt: number;
  /** The key of the entity that has started the task. */
  readonly key: string;
  /** The task's timeout, in seconds. */
  readonly timeout: number;
  /**
   * It aborts when nobody waits for this attempt any more. The name of its `reason` is then
   * "TimeoutError" after `timeout`, and otherwise "AbortError": the task was cancelled, has given
   * up, or has ended in another way. The property is not enumerable, so `{ ...attempt }` lacks it.
   * The signal never aborts in a test.
   */
  readonly signal: AbortSignal;
  /** Waits, and gives true, or false as soon as `signal` aborts. In a test it takes no time. */
  readonly sleep: (seconds: number) => Promise<boolean>;
  /** The W3C header of the call that has caused the task, if it had one. It is not enumerable. */
  readonly traceparent?: string | undefined;
  /** The 32 hexadecimal digits of `traceparent` that name the trace. It is not enumerable. */
  readonly traceId?: string | undefined;
}

/**
 * Writes a line of a task to the box's log, with the trace, entity, task and attempt as fields. In
 * a test, it prints the line to standard error.
 */
export function log(
  attempt: Attempt,
  text: unknown,
  level?: "debug" | "info" | "warning" | "error",
): void;

/** A failed handler, or a failed attempt of a task. */
export interface Failure {
  /**
   * What the code has thrown. If it has thrown nothing, this is a "TimeoutError" for an attempt
   * that has timed out, and otherwise an `Error` with Ovid's reason.
   */
  readonly error: unknown;
  /** Handlers include the steps of workflows. */
  readonly kind: "task" | "handler";
  /** The task or the handler, such as "charge" or "Order.pay". */
  readonly name: string;
  /** The class of the entity that has the handler, or has started the task. */
  readonly entityType: string;
  /** The key of that entity. */
  readonly key: string;
  /** It is empty for a handler. */
  readonly taskId: string;
  /** It is 0 for a handler. */
  readonly attempt: number;
}

/** The options of `serve` that only the workers of a box call. */
export interface Hooks {
  /**
   * Wraps every attempt of every task, and awaits `run()`. What it throws counts as thrown by the
   * task. It cannot change the result, and catching an error does not make the attempt succeed.
   * `name` is the task's name in `serve`.
   */
  aroundTask?: (attempt: Attempt & { readonly name: string }, run: () => Promise<void>) => unknown;
  /**
   * Gets each failed handler or attempt. It may be async, and must not block. For a task, it has
   * the attempt's asynchronous context. What it throws is only logged.
   */
  onFailure?: (failure: Failure) => unknown;
  /** Runs in each worker that its box stops by plan. It may be async, and has up to 3 s. */
  onExit?: () => unknown;
}

/**
 * Stands in for an outside service in tests. Its fields are stored values, like an entity's.
 * Its methods may be async, and may throw. What they write stays, even if they or the task throw.
 * Its calls run one at a time, and a failed assertion of `node:assert` fails the test. An
 * application has one instance of each fake, which is known by the name of its class.
 */
export abstract class Fake {
  /** Elapsed seconds on the clock of the test. */
  get now(): number;
  /** Seconds since 1970. */
  get unixTime(): number;
  /** The random numbers whose alternatives `explore` tries. */
  get random(): Random;
}

/** The result of `outside`. It has the members of the real object. */
export type Outside<Real = unknown> = Real & { readonly [outsideType]: true };

type Created<Real> = Real extends () => infer Made ? Awaited<Made> : Real;
type FakeMethod<Method, Sync> = Method extends (...args: infer Args) => infer Result
  ? Sync extends true
    ? (...args: Args) => Result
    : [Result] extends [PromiseLike<infer Value>]
      ? (...args: Args) => Value | Promise<Value>
      : unknown extends Result
        ? (...args: Args) => unknown
        : "the real method returns no promise; pass sync: true"
  : unknown;
/** A fake may lack methods of the real object, but those that it has must fit. */
type FakeOf<Real, Sync> = string extends keyof Real
  ? Fake
  : Fake & {
      [K in Exclude<keyof Real, keyof Fake>]?: FakeMethod<Real[K], Sync>;
    };

/**
 * Declares an outside service for tasks: `ovid.outside(payments, { fake: FakeBank })`.
 *
 * On a box, the result stands for `real`. If that is a function, it creates the object, once for
 * each process, and may be async. Tests call the fake, and never touch `real`.
 *
 * The function runs before the first attempt that uses the service. If it throws, that attempt
 * fails, and the next one calls it again. For a client that is itself a function, pass
 * `() => client`.
 *
 * A task can call only the direct methods of a fake, so wrap nested members in an object:
 * `{ charge: (order) => client.charges.create(order) }`. Using the service in a handler, or while a
 * module loads, is an error.
 */
export function outside<Real extends object, Sync extends boolean = false>(
  real: Real,
  options: {
    /** The subclass of `Fake` that tests call. */
    readonly fake: new () => FakeOf<Created<Real>, NoInference<Sync>>;
    /** With it, a call in a test returns what the fake returns. Without it, that is a promise. */
    readonly sync?: Sync;
  },
): Outside<Created<Real>>;

type NoInference<T> = [T][T extends unknown ? 0 : never];
type FakeResults<Args extends unknown[], Result> =
  | readonly (Result | Refused)[]
  | ((attempt: Attempt, ...args: Args) => Result | Refused | Generator<Result | Refused>);

/** A function with side effects, and the limits of its attempts. By default it never gives up. */
export interface Task<Args extends unknown[] = any, Result = unknown> {
  /**
   * Runs until it returns, throws `Refused`, gives up or is cancelled. Other errors are retried.
   * A result that cannot be stored in 1 MiB parks the task, if an `onResult` waits for it.
   */
  readonly run: (attempt: Attempt, ...args: Args) => Result | Promise<Result>;
  /** The seconds after which another attempt begins. The late one may still take effect. */
  readonly timeout: number;
  /** The most attempts that a shard runs at once. By default, up to 256; timeouts lower that. */
  readonly concurrency?: number;
  /** It gives up after this many failed attempts. Even 1 does not mean at most once. */
  readonly attempts?: number;
  /** It gives up this many seconds after the step that has started it, even during an attempt. */
  readonly giveUpAfter?: number;
  /** The earlier name of a renamed task. */
  readonly storedAs?: string;
}

/**
 * Declares a task, which runs in a separate process and may use the network. All tasks of a process
 * share one event loop. A task cannot have both `fake` and `uses`.
 */
export function task<Args extends unknown[], Result>(
  definition: Task<Args, Result> &
    IfStored<NoInference<Args>, "the arguments of this task cannot be stored"> &
    IfStored<NoInference<Result>, "the result of this task cannot be stored"> &
    (
      | {
          /** For tests: the possible results, or a function that returns or yields them. */
          readonly fake?: NoInference<FakeResults<Args, Result>>;
          readonly uses?: undefined;
        }
      | {
          /** Tests run the body itself, against the fakes of these services. It may be empty. */
          readonly uses: readonly Outside[];
          readonly fake?: undefined;
        }
    ),
): Task<Args, Result>;

type Handler = (...args: any[]) => unknown;
type Context<H> = H extends (first: any, ...context: infer C) => unknown ? C : never;

/** A started task. Its end calls a handler of the same entity, with `context` after the value. */
export interface Started<Result> {
  /**
   * The handler gets null if the task has returned undefined. If the task can refuse or give up,
   * add `onRefusal` too.
   */
  onResult<
    H extends (result: Result extends undefined ? null : Result, ...context: any[]) => unknown,
  >(
    handler: H,
    ...context: Context<H>
  ): this;
  /** The handler also runs if the task gives up, although its work may have happened. */
  onRefusal<H extends (reason: string, ...context: any[]) => unknown>(
    handler: H,
    ...context: Context<H>
  ): this;
}

/** A subclass of `Entity` or `Workflow`, with the static members that it may declare. */
export interface EntityClass {
  // tsc cannot compare the generic methods of two copies of the library.
  new (): Omit<Entity, "send" | "run"> | { [workflowType]: true };
  /** The public methods, the queries and the signals. All other methods are internal. */
  readonly api?: Record<
    string,
    Signature<"public" | "query", any, unknown, unknown> | SignalSignature<any, unknown>
  >;
  /** The seconds for which a finished workflow is kept; 24 hours by default. */
  readonly retention?: number;
  /** Describes the class in the OpenAPI document. Subclasses do not inherit it. */
  readonly description?: string;
  /** Repeats the name that the class has in `serve`, for clients whose bundler renames classes. */
  readonly servedAs?: string;
  /** The earlier name of a renamed class. */
  readonly storedAs?: string;
  /** The earlier names of renamed fields and methods: `{ total: "cents" }`. */
  readonly storedNames?: Record<string, string>;
  /**
   * Converts a state that an earlier `codeVersion` has stored. Fields have their stored names. It
   * returns the new state. Keep it in later versions, because an idle entity keeps its old state.
   * To fill a table, put a Map, an object or an array of pairs under its name.
   */
  upgradeState?(state: Record<string, any>, version: number): object;
  /**
   * Converts an entry that an earlier `codeVersion` has stored. `table` is the stored name. It
   * returns the new value, and runs at each read until a step changes the entry.
   */
  upgradeEntry?(table: string, key: any, value: any, version: number): unknown;
}

type IfWorkflow<C extends EntityClass, Yes, No = never> =
  InstanceType<C> extends { [workflowType]: true } ? Yes : No;
type OwnMembers<C extends EntityClass> = Omit<
  InstanceType<C>,
  IfWorkflow<C, keyof Workflow, keyof Entity>
>;
/** The handlers that every workflow has. */
interface BuiltIn<W> {
  /** Returns whether the workflow was open. */
  cancel(): boolean;
  /** Throws `NotYet` until the workflow has ended, and repeats its refusal. */
  result(): ResultOf<W>;
}
type Members<C extends EntityClass> = OwnMembers<C> &
  IfWorkflow<C, BuiltIn<InstanceType<C>>, unknown>;
type KeysOf<T, V> = { [K in keyof T]-?: T[K] extends V ? K : never }[keyof T];
type Fields<C extends EntityClass> = Omit<Members<C>, KeysOf<Members<C>, Handler>>;
type Handlers<C extends EntityClass> = Exclude<KeysOf<Members<C>, Handler>, `_${string}`>;
type Declared<C extends EntityClass, Access> =
  | KeysOf<C["api"], { access: Access | (Access extends "public" ? "signal" : never) }>
  | IfWorkflow<C, Access extends "public" ? "cancel" : "result">;
type Receivers<C extends EntityClass> = Exclude<Handlers<C>, Declared<C, "query">>;
type MethodOf<C extends EntityClass, K> = Extract<Members<C>[K & keyof Members<C>], Handler>;
/** Adds the shorter lists of arguments that leave out optional ones. */
type Shortened<Args> = Args extends [...infer Head, infer Last]
  ? Args | (undefined extends Last ? Shortened<Head> : never)
  : Args;
/** What a caller passes. It differs from the method's parameters if a schema transforms them. */
type ArgumentsOf<C extends EntityClass, K> = C["api"] extends {
  [Name in K & string]: {
    [signatureType]: (...args: infer Args) => unknown;
    [inputsType]: infer Given;
  };
}
  ? [Args, Given] extends [Given, Args]
    ? Parameters<MethodOf<C, K>>
    : Extract<Shortened<Given>, unknown[]>
  : Parameters<MethodOf<C, K>>;
type Stub<C extends EntityClass, Names extends PropertyKey> = {
  [K in Names]: (...args: ArgumentsOf<C, K>) => void;
};
/** What a method gives a workflow that calls it. */
type ReplyOf<C extends EntityClass, K> =
  K extends KeysOf<C["api"], { access: "signal" }>
    ? boolean
    : Delivered<Awaited<ReturnType<MethodOf<C, K>>>>;
/** What a method gives a client. The start of a workflow gives null at once. */
type AnswerOf<C extends EntityClass, K> = IfWorkflow<
  C,
  ReturnType<MethodOf<C, K>> extends Promise<unknown> ? null : ReplyOf<C, K>,
  ReturnType<MethodOf<C, K>>
>;

/**
 * An object for each key, whose fields Ovid stores. Each field needs a default, or is optional.
 *
 * Methods are handlers, unless their names begin with "#" or "_". Each event runs one of them as a
 * step, whose fields, sends, timers and tasks commit together unless it throws. To serve a handler
 * under a name that this class uses, append an underscore, as in `cancel_`.
 *
 * A handler must be deterministic and synchronous: it fails if it creates a promise or a Node.js
 * timer, or starts asynchronous I/O. Any use of `this` throws once the handler has ended.
 * `EntityClass` describes the static members, such as `api`.
 */
export abstract class Entity {
  /** The entity's key: 1 to 1,024 bytes of UTF-8, without control characters. */
  get key(): string;
  /**
   * Elapsed seconds on the clock of this entity's timers. Compare its values only within one
   * entity.
   */
  get now(): number;
  /** Seconds since 1970. The current date is `new Date(this.unixTime * 1000)`. */
  get unixTime(): number;
  /** Use this in place of `Math.random`, so that tests can repeat a run. */
  get random(): Random;
  /** Writes a line to the box's log. The level is "info" by default. */
  log(text: unknown, level?: "debug" | "info" | "warning" | "error"): void;
  /**
   * Calls another entity later, once and without a reply: `this.send(Stock, "tea").add(1)`. Sends
   * to one entity arrive in order. If the handler throws, even `Refused`, the send is parked.
   */
  send<C extends EntityClass>(type: C, key: string): Stub<C, Receivers<C>>;
  /**
   * Sets a timer, replacing one with equal arguments: `this.after(900, this.expire)`.
   * `when` is seconds or a date. A negative delay, or a date that has passed, is due at once. The
   * delay may be 100 years, and the arguments may have 64 KiB.
   */
  after<H extends Handler>(when: number | Date, handler: H, ...args: Parameters<H>): void;
  /**
   * Removes the timer with this handler and equal arguments, if there is one. Arguments are
   * compared by their stored text, so the order of a Map or a Set counts.
   */
  cancel<H extends Handler>(handler: H, ...args: Parameters<H>): void;
  /**
   * Removes the entity's runs of a task with equal arguments. None of their handlers runs. A
   * running attempt sees its `signal` abort, but may still take effect.
   */
  cancel<Args extends unknown[]>(task: Task<Args>, ...args: NoInference<Args>): void;
  /** Starts a task when the step has committed: `this.run(charge, 450).onResult(this.charged)`. */
  run<Args extends unknown[], Result>(
    task: Task<Args, Result>,
    ...args: NoInference<Args>
  ): Started<Result>;
  /** Drops the fields, the tables, the timers and the results of open tasks, when the step ends. */
  delete(): void;
}

/** A result that is undefined arrives as null. */
type Delivered<T> = unknown extends T ? T : T extends undefined ? null : T;

type AsyncResults<W, K extends keyof W> = K extends keyof Workflow | `_${string}`
  ? never
  : W[K] extends (...args: any[]) => Promise<infer Result>
    ? Delivered<Result>
    : never;
/** The result of a workflow's async method. */
type ResultOf<W> = keyof W extends keyof Workflow ? unknown : AsyncResults<W, keyof W>;

/**
 * Only `await` can use this, also after `return`. Passing it to `Promise.all` or `Promise.race`,
 * or calling its `then`, fails the step.
 */
export interface Awaitable<T> extends PromiseLike<T> {}

/**
 * A task, a call or a child that a workflow has started. Each await gives its result, or throws its
 * `Refused` or `GaveUp`. A workflow must read the outcome before it ends or restarts. `await`,
 * `succeeded`, `within`, `cancel` and `gather` read it. An async helper cannot return a handle,
 * because that would await it; a plain helper can.
 */
export interface Handle<T = unknown> extends Awaitable<T> {
  /** Gives false in place of throwing `Refused`. It still throws `GaveUp`. */
  succeeded(): Awaitable<boolean>;
  /**
   * Throws `TimedOut` after these seconds or at this date. The work then goes on. After a timeout,
   * the handle is still unread. A child may also end with `TimedOut`, so a loop must check `isOwn`.
   */
  within(timeout: number | Date): Awaitable<T>;
  /**
   * Says that the outcome is no longer needed. Unless it has arrived, a child is cancelled, and a
   * task gets no further attempt, so that awaiting it throws `GaveUp`. A call goes on.
   */
  cancel(): void;
}

/** The argument that was ready first, and its index. An await would unwrap a bare handle. */
export interface First<H> {
  /** The winning argument. Compare it, as in `handle === this.approve`. */
  readonly handle: H;
  /** Its position among the arguments, from 0. */
  readonly index: number;
}

/**
 * An object for each key that runs one async method, which survives crashes because each step
 * replays it from a journal. Its other methods are signals, queries, and helpers whose names begin
 * with "#" or "_". Only the async method and its helpers may change the fields.
 *
 * Clients can start the workflow if `api` declares the async method. A second start of a key is
 * refused until the class's `retention` has passed after the end. Begin each `catch` by rethrowing
 * what you do not expect, because it also gets `GaveUp` and bugs.
 */
export abstract class Workflow {
  readonly [workflowType]: true;
  /** The workflow's key. */
  get key(): string;
  /** Elapsed seconds, as for an entity. Each reading takes an entry of the journal. */
  get now(): number;
  /** Seconds since 1970. Each reading takes an entry of the journal. */
  get unixTime(): number;
  /** Random numbers that a replay repeats. Each takes an entry of the journal. */
  get random(): Random;
  /**
   * The `codeVersion` at the start or at the latest restart. Test it to keep the old path for
   * workflows that earlier code has started.
   */
  get version(): number;
  /** For checks and queries: whether the workflow has started, and has not ended. */
  get isOpen(): boolean;
  /** For checks and queries: it throws `NotYet` until the end, and repeats a refusal. */
  result(): ResultOf<this>;
  /** Writes a line to the box's log. Unlike `console.log`, it is not repeated in a replay. */
  log(text: unknown, level?: "debug" | "info" | "warning" | "error"): void;
  /** Calls an entity or a workflow later, once and without a reply. */
  send<C extends EntityClass>(type: C, key: string): Stub<C, Receivers<C>>;
  /**
   * Calls any method of an entity, or starts a child: `await this.call(Seats, key).reserve()`. A
   * child is refused if its key has been started before, and a query's `NotYet` counts as a
   * refusal. A workflow that calls its own class needs a declared result type, such as
   * `Promise<number>`.
   */
  call<C extends EntityClass>(
    type: C,
    key: string,
  ): { [K in Handlers<C>]: (...args: ArgumentsOf<C, K>) => Handle<ReplyOf<C, K>> };
  /** Starts a task: `await this.run(charge, 450)`. */
  run<Args extends unknown[], Result>(
    task: Task<Args, Result>,
    ...args: NoInference<Args>
  ): Handle<Delivered<Result>>;
  /**
   * Waits for all handles, and gives an array of their results. If any has no result, it throws the
   * first `GaveUp`, or else the first `Refused`.
   */
  gather<H extends Handle[]>(
    ...handles: H
  ): Awaitable<{ [I in keyof H]: H[I] extends Handle<infer T> ? T : never }>;
  /**
   * Waits until a handle has ended, a signal such as `this.paid` is queued, or, for `this.cancel`,
   * the workflow is cancelled. It takes nothing. Without a handle, it needs a timeout. The leftmost
   * argument that is ready wins, and all handles stay unread.
   */
  first<H extends (Handle | Handler)[]>(...handles: H): Awaitable<First<H[number]>>;
  /** With a timeout in seconds or as a date, it may throw `TimedOut`. */
  first<H extends (Handle | Handler)[]>(
    ...args: [...handles: H, options: { readonly timeout?: number | Date | undefined }]
  ): Awaitable<First<H[number]>>;
  /** Pass this to `first`, and compare the winner with it. The function cannot call it. */
  readonly cancel: (this: never) => boolean;
  /** Waits for these seconds or until this date. It throws `Cancelled` after a cancellation. */
  sleep(when: number | Date): Awaitable<void>;
  /**
   * Takes the oldest of these signals: `await this.receive(this.approve, { timeout: 3600 })`.
   * It throws `TimedOut`, and `Cancelled` after a cancellation.
   */
  receive<H extends Handler>(
    signal: H,
    options: { readonly timeout: number | Date },
  ): Awaitable<Delivered<ReturnType<H>>>;
  /**
   * `return this.restart(...args)` runs the async method anew, with an empty journal. The fields,
   * the queued signals and a cancellation stay. A journal holds 1,000 entries, and a long one slows
   * each replay, so restart about every 100. tsc does not check the arguments.
   */
  restart(...args: unknown[]): never;
}

/** A call, a message or a timer, as a check sees it. */
export interface Invocation<Args = unknown[]> {
  /** The class of the entity that gets the call or the message, or that has the timer. */
  readonly type: EntityClass;
  /** The key of that entity. */
  readonly key: string;
  /** The name of the handler. */
  readonly method: string;
  /** The arguments, by position. */
  readonly args: Args;
}

type InvocationOf<C extends EntityClass, K> = Invocation<Parameters<MethodOf<C, K>>>;

/** What a check sees. */
export interface World {
  /** The existing entities of a class. */
  entities<C extends EntityClass>(type: C): Readonly<InstanceType<C>>[];
  /** One entity, which has the defaults if it does not exist. */
  entity<C extends EntityClass>(type: C, key: string): Readonly<InstanceType<C>>;
  /** The fake of an outside service, which has the defaults before its first call. */
  outside<F extends Fake>(type: new () => F): Readonly<F>;
  /** The calls of a public method that have returned, except older ones that no longer fit it. */
  callsTo<C extends EntityClass, K extends Declared<C, "public">>(
    type: C,
    method: K,
  ): (InvocationOf<C, K> & { readonly result: AnswerOf<C, K> })[];
  /** Like `callsTo`, for the refused calls, each with its `reason`. */
  refusalsOf<C extends EntityClass, K extends Declared<C, "public">>(
    type: C,
    method: K,
  ): (InvocationOf<C, K> & { readonly reason: string })[];
  /** The undelivered sends and calls. A `sender` is such as "Order/17". */
  messages(type?: EntityClass): (Invocation & { readonly sender: string })[];
  /** The undelivered sends and calls to one method. */
  messages<C extends EntityClass, K extends Handlers<C>>(
    type: C,
    method: K,
  ): (InvocationOf<C, K> & { readonly sender: string })[];
  /** The pending timers, without the sleeps and timeouts of workflows. */
  timers(type?: EntityClass): Invocation[];
  /** The pending timers of one method. */
  timers<C extends EntityClass, K extends Receivers<C>>(type: C, method: K): InvocationOf<C, K>[];
  /** The open tasks, each with the key of its entity. */
  tasks<Args extends unknown[]>(task?: Task<Args>): Pick<Invocation<Args>, "key" | "args">[];
}

/** A property that tests verify, once it is in the `checks` of `serve`. */
export interface Check {
  /** Says when tests run the check. */
  readonly kind: string;
}

/** It fails by throwing or by returning false. */
type Assertion = (world: World) => boolean | void;
type Condition = (world: World) => boolean;

interface EndOptions {
  /** Whether `explore` may make more calls for the check to pass. */
  furtherCalls?: boolean;
}

/** Must hold after every step. It fails by throwing or by returning false. */
export function invariant(check: Assertion): Check;
/** Must hold at the end of each run. It fails as an `invariant` does. */
export function atEnd(check: Assertion, options?: EndOptions): Check;
/** Must hold at some time after the faults have healed. It fails as an `invariant` does. */
export function eventually(check: Assertion, options?: EndOptions): Check;
/** Must be true in some state that `explore` reaches. */
export function sometimes(condition: Condition): Check;
/** Bounds an exhaustive search, which stops where it is false. */
export function constraint(condition: Condition): Check;
/** Whenever `condition` is true, `goal` is true then or later, in every fair run of `explore`. */
export function leadsTo(condition: Condition, goal: Condition): Check;

/** A simulated client. */
export interface Caller {
  /** The number of this caller, from 1. */
  readonly number: number;
  /** The number of this caller's round, from 1. */
  readonly round: number;
  /** Random numbers for choosing calls and arguments. */
  readonly random: Random;
  /** Returns a word that occurs only once in the run. */
  unique(): string;
  /** Adds a call to this round: `caller.call(Stock, "tea").add(1)`. */
  call<C extends EntityClass>(
    type: C,
    key: string,
    options?: { readonly idempotencyKey?: string },
  ): Stub<C, Declared<C, "public" | "query">>;
}

declare const placeholderType: unique symbol;
interface StandsFor<T> {
  readonly [placeholderType]: T;
}

/**
 * Stands for the result of a story's call. Its properties and items are placeholders too. Pass it
 * as a key, within arguments, or in a template literal. It has no value while the story is listed,
 * so do not compare it or compute with its text; Ovid runs the story several times to find that.
 * Ovid skips a call whose placeholder gets no value, as after a refusal.
 */
export type Placeholder<T> = StandsFor<T> & PartsOf<NonNullable<T>>;
type PartsOf<T> = [T] extends [readonly (infer Item)[] | ReadonlySet<infer Item>]
  ? { readonly [index: number]: Placeholder<Item>; at(index: number): Placeholder<Item> }
  : [T] extends [ReadonlyMap<unknown, infer Value>]
    ? { readonly [key: string]: Placeholder<Value> }
    : [T] extends [Date | string | number | boolean]
      ? unknown
      : { readonly [K in keyof T]-?: Placeholder<Exclude<T[K], undefined>> };

/** A value that may be a placeholder, or contain some. */
type Listed<T> = T | StandsFor<T> | WithListedParts<T>;
type WithListedParts<T> = T extends Date | string | number | boolean | null | undefined
  ? never
  : T extends ReadonlyMap<infer Key, infer Value>
    ? ReadonlyMap<Listed<Key>, Listed<Value>>
    : T extends ReadonlySet<infer Item>
      ? ReadonlySet<Listed<Item>>
      : T extends readonly (infer Item)[]
        ? readonly Listed<Item>[]
        : { [K in keyof T]: Listed<T[K]> };
type ListedArguments<Args> = Extract<{ [K in keyof Args]: Listed<Args[K]> }, unknown[]>;
type ListedKey = string | StandsFor<string | number | null | undefined>;

/** The client of a story. */
export interface StoryCaller {
  /** Adds a call to the story: `const order = caller.call(Customer, "ann").checkOut()`. */
  call<C extends EntityClass>(
    type: C,
    key: ListedKey,
    options?: { readonly idempotencyKey?: ListedKey },
  ): {
    [K in Declared<C, "public" | "query">]: (
      ...args: ListedArguments<ArgumentsOf<C, K>>
    ) => Placeholder<ClientResult<C, K>>;
  };
}

/** A class whose methods agree with its `api`. */
type Consistent<C> = C extends { api: infer Api }
  ? new () => { [K in keyof Api]: Implementation<Api[K], C> }
  : unknown;

/** The public method of a workflow is async. */
type Implementation<S, C> = S extends { [signatureType]: infer F }
  ? [C, S, F] extends [
      new () => { [workflowType]: true },
      { access: "public" },
      (...args: infer Args) => infer Result,
    ]
    ? (...args: Args) => Promise<Result>
    : F
  : never;

/** The type that a member must have so that its values can be stored. */
type StoredMember<C extends EntityClass, K, T> = unknown extends T
  ? unknown
  : [T] extends [Handler]
    ? IfStored<ArgumentsOf<C, K>, "the arguments of this method cannot be stored"> &
        (K extends IfWorkflow<C, K, keyof C["api"]>
          ? IfStored<Awaited<ReturnType<T>>, "the result of this method cannot be stored">
          : unknown)
    : [T] extends [Table<any, infer V>]
      ? IfWorkflow<
          C,
          "a workflow has no tables",
          IfStored<V, "the values of this table cannot be stored">
        >
      : Stored<T>;

/** A class whose fields, arguments and results can be stored. Helpers are exempt. */
type Storable<C> = C extends EntityClass
  ? new () => {
      [K in keyof OwnMembers<C>]: K extends `_${string}`
        ? unknown
        : StoredMember<C, K, OwnMembers<C>[K]>;
    }
  : unknown;

/** What a program passes to `serve`. */
export interface Application<Entities> extends Hooks {
  /** The classes, by the names under which they are served: `{ Stock, Order }`. */
  entities: Entities & { [K in keyof Entities]: Consistent<Entities[K]> & Storable<Entities[K]> };
  /** All tasks that handlers and workflows start, by name: `{ charge }`. */
  tasks?: Record<string, Task>;
  /** The checks of `explore` and `sim`, by the names that their reports use. */
  checks?: Record<string, Check>;
  /**
   * Lists the calls of one client, and `explore` tries every order of the events between them.
   * An application has a story or a workload, but not both.
   */
  story?: (caller: StoryCaller) => void;
  /**
   * Runs once for each round of each caller, until a round has no calls. Without it or a story,
   * Ovid invents calls from the schemas.
   */
  workload?: (caller: Caller) => void;
  /**
   * Raise it if earlier code cannot read what this code stores, or to guard a change to a workflow.
   * It is 1 by default.
   */
  codeVersion?: number;
}

/**
 * Serves the application to Ovid if `main` is the running program, and otherwise does nothing.
 * Pass `import.meta.url`, or `__filename` in CommonJS. If you bundle a back end, keep the classes
 * in a module that does not call `serve`.
 */
export function serve<Entities extends Record<string, EntityClass>>(
  main: string,
  application: Application<Entities>,
): void;

interface AttemptOptions {
  /** Chooses among several runs of the task; 0, the oldest, by default. */
  readonly index?: number;
  /** Cuts the attempt off after this many calls of fakes. It then has no result. */
  readonly stopAfter?: number;
}

type Shown<F> = { [K in keyof F]: F[K] extends Table<infer Key, infer V> ? Map<Key, V> : F[K] };
type Initial<F> = {
  [K in keyof F]?: F[K] extends Table<infer Key, infer V>
    ? | ReadonlyMap<Key, V>
      | readonly (readonly [Key, V])[]
      | (Key extends string ? Record<string, V> : never)
    : F[K];
};

/** The steps of a workflow are asynchronous. Await each before the next. */
type Stepped<C extends EntityClass, T = void> = IfWorkflow<C, Promise<T>, T>;

/**
 * One entity or workflow without a service, for unit tests. It records sends and calls, and runs
 * tasks on request. For a workflow, the methods that run a step return promises; await each before
 * the next. The workflow's `version` comes from the program's `serve`, and is otherwise 1.
 */
export class Sandbox<C extends EntityClass> {
  /**
   * `fields` replace an entity's defaults. The initial entries of a table are a Map, an array of
   * pairs, or an object.
   */
  constructor(type: C, key: string, fields?: IfWorkflow<C, never, Initial<Fields<C>>>);
  /** Runs any handler as one step: `order.call.place("tea", 450)`. */
  readonly call: { [K in Handlers<C>]: (...args: ArgumentsOf<C, K>) => Stepped<C, AnswerOf<C, K>> };
  /** A copy of the fields, with a Map for each table. */
  get state(): Shown<Fields<C>>;
  /** Whether a step has stored the entity, and none has deleted it since. */
  get exists(): boolean;
  /** The lines that the handlers have logged. */
  readonly log: string[];
  /** The sends so far, which the sandbox does not deliver. */
  readonly sends: [type: EntityClass, key: string, method: string, ...args: unknown[]][];
  /** The pending timers. */
  get timers(): [method: string, secondsLeft: number, ...args: unknown[]][];
  /** The open tasks, oldest first. */
  get tasks(): [task: Task, ...args: unknown[]][];
  /** The open calls and children of a workflow. */
  get calls(): [type: EntityClass, key: string, method: string, ...args: unknown[]][];
  /** What a workflow waits for, as in "the task charge (trip.mjs:31)". It is empty if not open. */
  get awaited(): string;
  /** Ends one of `calls`, by default the oldest: `await trip.answer(Seats, "LH1", "reserve")`. */
  answer<Callee extends EntityClass, K extends Handlers<Callee>>(
    type: Callee,
    key: string,
    method: K,
    result?: ReplyOf<Callee, K> | Refused,
    index?: number,
  ): Promise<void>;
  /** Lets time pass. Each timer fires when it is due, and each task gives up at its deadline. */
  advance(seconds: number): Stepped<C>;
  /** Ends an open run of a task, by default the oldest, and calls its continuation. */
  finish<Result>(
    task: Task<any, Result>,
    result: NoInference<Result> | Refused,
    index?: number,
  ): Stepped<C>;
  /** Ends an open run of a task with limits, as if its last attempt had failed with `error`. */
  giveUp(task: Task, error?: string | Error, index?: number): Stepped<C>;
  /**
   * Runs the body of an open task against its fakes. Its result or its refusal ends the task as in
   * `finish`, and is returned. With any other error of the body the promise rejects, and the task
   * stays open unless that was the last of its `attempts`.
   */
  attempt<Result>(
    task: Task<any, Result>,
    options?: { readonly index?: number },
  ): Promise<Result | Refused>;
  /** If the attempt is `lost` or cut off, its result or its error is dropped. */
  attempt(task: Task, options: AttemptOptions & { readonly lost?: boolean }): Promise<unknown>;
  /** Runs the body of a task that has ended or was cancelled. Only the fakes notice it. */
  lateAttempt(task: Task, options?: AttemptOptions): Promise<void>;
  /** Returns a read-only copy of one of this sandbox's fakes, after it has set any `fields`. */
  outside<F extends Fake>(
    type: new () => F,
    fields?: Partial<Omit<F, keyof Fake | KeysOf<F, Handler>>>,
  ): Readonly<F>;
}

/** The plain JSON that a client gets for a value whose schema is not declared. */
type Plain<T> = unknown extends T
  ? T
  : T extends Json
    ? T
    : T extends Date
      ? string
      : T extends ReadonlyMap<unknown, infer V>
        ? Record<string, Plain<V>>
        : T extends ReadonlySet<infer Item>
          ? Plain<Item>[]
          : { [K in keyof T]: Plain<T[K]> };
type Received<T> = unknown extends T ? T : T extends void ? null : T;
/** The result that `api` declares for a method, or else the plain JSON of `Returned`. */
type DeclaredResult<C extends EntityClass, K, Returned> = C["api"] extends {
  [Name in K & string]: { [signatureType]: (...args: any[]) => infer Result };
}
  ? Received<unknown extends Result ? Plain<Returned> : Result>
  : Received<Plain<Returned>>;
/** The name of a workflow's async method. */
type StartOf<C extends EntityClass> = IfWorkflow<
  C,
  Handlers<C> & KeysOf<OwnMembers<C>, (...args: any[]) => Promise<unknown>>
>;
/** What a method gives a `Client`. */
type ClientResult<C extends EntityClass, K> =
  K extends IfWorkflow<C, "result">
    ? DeclaredResult<C, StartOf<C>, ResultOf<InstanceType<C>>>
    : K extends StartOf<C>
      ? null
      : K extends KeysOf<C["api"], { access: "signal" }>
        ? boolean
        : DeclaredResult<C, K, ReturnType<MethodOf<C, K>>>;

/** The options of a stream or a call. A bad option is a `TypeError` or a `RangeError`. */
export interface StreamOptions {
  /**
   * The seconds for all attempts of a call together, or for which a stream may lack a box. The
   * default is the client's, and the limit is 3,600.
   */
  readonly timeout?: number | undefined;
  /**
   * Its abort closes the connection. The call or the stream then throws the signal's `reason`, or
   * `OutcomeUnknown` if the call may have been executed. That error's `cause` is the reason.
   */
  readonly signal?: AbortSignal | undefined;
}

/** The options of one call. */
export interface CallOptions extends StreamOptions {
  /**
   * Calls of one entity with this key execute once. By default each call gets a random key. A key
   * has 1 to 255 bytes, and no control characters. Queries ignore it.
   */
  readonly idempotencyKey?: string | undefined;
  /**
   * The W3C header of the caller's span. It passes to the work that the call causes, and tasks read
   * it as `traceparent`. An invalid one is ignored.
   */
  readonly traceparent?: string | null | undefined;
  /**
   * A query that throws `NotYet` waits these seconds for a result. They add to the timeout.
   * `startAndWait` waits as long, and other methods ignore it.
   */
  readonly wait?: number | undefined;
}

/**
 * The latest results of a query, for one `for await` loop. It connects when the loop begins. A slow
 * loop skips to the latest result, and leaving the loop closes the connection. The loop waits
 * through `NotYet`, and throws the other errors of a call. It throws `NotExecuted` if no box serves
 * the stream within the `timeout`.
 */
export interface Stream<T> extends AsyncIterableIterator<T> {
  /** Closes the connection, and ends the loop even while that waits for a result. */
  return(): Promise<IteratorResult<T>>;
}

/**
 * Describes a workflow that `startAndWait` has started. It never changes; to go on waiting, call
 * the workflow's `result`.
 */
export interface WorkflowStatus<T> {
  /** Whether the wait has ended before the client got the workflow's result or refusal. */
  readonly isOpen: boolean;
  /**
   * Returns the workflow's result, or throws its `Refused`. It makes no request. While `isOpen`, it
   * throws `NotYet`, or the error that has kept the client from reading.
   */
  result(): T;
}

/** What a client's `call` returns. */
export type Calls<C extends EntityClass> = {
  [K in Declared<C, "public" | "query">]: (
    ...args: ArgumentsOf<C, K>
  ) => Promise<ClientResult<C, K>>;
};

/** What a client's `startAndWait` returns. */
export type Starts<C extends EntityClass> = {
  [K in Declared<C, "public"> & StartOf<C>]: (
    ...args: ArgumentsOf<C, K>
  ) => Promise<WorkflowStatus<ClientResult<C, "result">>>;
};

/** What a client's `stream` returns. */
export type Streams<C extends EntityClass> = {
  [K in Declared<C, "query">]: (...args: ArgumentsOf<C, K>) => Stream<ClientResult<C, K>>;
};

/**
 * Calls one application through its HTTP gateways. Any number of calls may run at once. Share one
 * client: it reuses its connections, and idle ones do not keep the process alive.
 */
export interface Client {
  /**
   * Calls a public method, a signal or a query: `await shop.call(Stock, "tea").add(1)`. The call
   * rejects with `Refused`, `NotYet` or a `CallError`. The start of a workflow gives null at once.
   *
   * A method's arguments may have 1 MiB of JSON. A query's arguments travel in its URL, which may
   * have 16 KiB together with the headers. There, null for a string or a date is an `InvalidCall`,
   * unless it is the parameter's default.
   */
  call<C extends EntityClass>(type: C, key: string, options?: CallOptions): Calls<C>;
  /**
   * Starts a workflow, and waits for its end: `shop.startAndWait(Trip, "17", { wait: 30 }).book()`.
   * It throws only the errors of the start, as `call` does. Otherwise the workflow has started. If
   * the `signal` aborts after the start has been confirmed, the status is open, and its `result`
   * throws.
   */
  startAndWait<C extends EntityClass>(
    type: C,
    key: string,
    options: CallOptions & { readonly wait: number },
  ): Starts<C>;
  /** Follows a query: `for await (const free of shop.stream(Stock, "tea").available())`. */
  stream<C extends EntityClass>(type: C, key: string, options?: StreamOptions): Streams<C>;
  /**
   * Calls a public method or a signal without its class. `args` has the arguments by name.
   * The result is plain JSON, with a bigint for an integer that is not a safe one. An argument may
   * be a bigint too.
   */
  callByName(
    type: string,
    key: string,
    method: string,
    args?: object,
    options?: CallOptions,
  ): Promise<unknown>;
  /**
   * Like `callByName`, for a query. Strings are sent without quotes, so a parameter that also takes
   * numbers gets "1" as a number. An argument that is null is rejected: omit it, or pass "null" if
   * the parameter takes no strings.
   */
  queryByName(
    type: string,
    key: string,
    query: string,
    args?: object,
    options?: CallOptions,
  ): Promise<unknown>;
  /** Like `startAndWait`, with the arguments and the result of `callByName`. */
  startAndWaitByName(
    type: string,
    key: string,
    method: string,
    args: object,
    options: CallOptions & { readonly wait: number },
  ): Promise<WorkflowStatus<unknown>>;
  /** Like `queryByName`, for a stream. */
  streamByName(
    type: string,
    key: string,
    query: string,
    args?: object,
    options?: StreamOptions,
  ): Stream<unknown>;
  /** Closes all connections. Calls that are running fail, and the loops of streams end. */
  close(): void;
}

/** The options of `connect`. */
export interface ConnectOptions {
  /** The text of the gateway's `password_file`. */
  readonly token?: string | undefined;
  /** Options of `tls.connect`, such as `ca`, `cert` and `key`. All addresses must be https. */
  readonly tls?: object | undefined;
  /** The default timeout of calls and streams; 10 seconds unless it is given. */
  readonly timeout?: number | undefined;
}

/**
 * Returns a client, which connects at its first call. An address is "host:port", or an http or
 * https URL, which may have a path.
 */
export function connect(addresses: string | readonly string[], options?: ConnectOptions): Client;
