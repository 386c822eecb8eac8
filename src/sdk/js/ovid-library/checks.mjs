// The checks of a test, and the world that they see.

import { checkKey, Step, typeOf } from "./entity.mjs";
import { fail, unlessThrown } from "./errors.mjs";
import { fakeTypeOf, frozen } from "./outside.mjs";
import { placeIn } from "./sources.mjs";
import { decode } from "./values.mjs";

const made = []; // Each `check` of the process, and an `error` with its stack.

function declare(kind, holds, details) {
  const check = { kind, holds, ...details };
  made.push({ check, error: new Error() });
  return check;
}

export const invariant = (holds) => declare("invariant", holds);
export const atEnd = (holds, options) => declare("at_end", holds, options);
export const eventually = (holds, options) => declare("eventually", holds, options);
export const sometimes = (holds) => declare("sometimes", holds, { isCondition: true });
export const constraint = (holds) => declare("constraint", holds, { isCondition: true });
export const leadsTo = (holds, goal) => declare("leads_to", holds, { goal, isCondition: true });

const areEqual = (one, other) =>
  one.kind === other.kind && one.holds === other.holds && one.goal === other.goal;

/** Returns where a check is declared, such as " (checks.mjs:7)", if that is known. */
export const placeOfCheck = (wanted) =>
  placeIn(made.find(({ check }) => areEqual(check, wanted))?.error.stack);

/** Names the other checks that the process has made, as in "invariant (checks.mjs:7)". */
export function checksExcept(listed) {
  return made
    .filter(({ check }) => !listed.some((each) => areEqual(each, check)))
    .map(({ check, error }) => (check.holds?.name || check.kind) + placeIn(error.stack));
}

/**
 * What a check sees. It adds the name of each list that it uses to `read`, each kind of call to
 * `callsRead`, and the tables of each entity to `sessions`.
 */
export function worldOf(application, lists, { read, callsRead, sessions }, readTable) {
  const list = (name) => {
    read.add(name);
    return lists[name] ?? [];
  };
  const select = (name, Class) => {
    const type = Class && application.storedNameOf(Class);
    return list(name).filter((item) => !Class || item.entity_type === type);
  };
  const entityOf = (Class, item) => {
    const { entity_type, entity_key, state } = item;
    // An entity that does not exist has no entries.
    const reader = state
      ? (request) => readTable({ ...request, entity_type, entity_key })
      : () => ({ count: 0 });
    const step = new Step(entity_key);
    const entity = typeOf(Class).decode(step, application.stored(item, reader));
    sessions.push(step.tables);
    return Object.freeze(entity);
  };
  const methodOf = (Class, name) =>
    typeOf(Class).methods.find((each) => each.property === name) ??
    fail(`${Class.name} has no handler ${name}`);
  const invocationOf = (item) => {
    const isCall = "result" in item || "refusal" in item;
    const method = application.methodOf(item);
    const senderType = application.entities.get(item.sender_type)?.name ?? item.sender_type;
    return {
      type: method.type.Class,
      key: item.entity_key,
      method: method.property,
      args: isCall
        ? method.decodeArgumentsOfClient(item.arguments)
        : method.decodeArguments(item.arguments),
      ...("result" in item && { result: method.decodeResult(item.result) }),
      ...("refusal" in item && { reason: item.refusal }),
      ...(senderType && { sender: `${senderType}/${item.sender_key}` }),
    };
  };
  const pending = (listName, Class, name) => {
    const wanted = name && methodOf(Class, name).storedName;
    return select(listName, Class)
      .filter((item) => (wanted ? item.method === wanted : !application.methodOf(item).isHidden))
      .map(invocationOf);
  };
  const calls = (refused, Class, name) => {
    const { access, storedName: method } = name ? methodOf(Class, name) : {};
    if (access !== "public") fail("callsTo expects a public method");
    const reading = { entity_type: application.storedNameOf(Class), method, refused };
    callsRead.set(JSON.stringify(reading), reading);
    return (
      select("calls", Class)
        .filter((item) => item.method === method && (refused ? "refusal" : "result") in item)
        // The arguments of a call to earlier code may not fit any more.
        .flatMap((item) => unlessThrown(() => invocationOf(item)) ?? [])
    );
  };
  return {
    entities: (Class) => select("entities", Class).map((item) => entityOf(Class, item)),
    entity(Class, key) {
      const item = select("entities", Class).find((each) => each.entity_key === key);
      return entityOf(Class, item ?? { entity_key: checkKey(key) });
    },
    outside(Class) {
      const type = fakeTypeOf(Class);
      const item = list("fakes").find((each) => each.entity_type === Class.name);
      return frozen(type.decode(new Step(), item ?? {}));
    },
    callsTo: (Class, name) => calls(false, Class, name),
    refusalsOf: (Class, name) => calls(true, Class, name),
    messages: (Class, name) => pending("messages", Class, name),
    timers: (Class, name) => pending("timers", Class, name),
    tasks: (task) =>
      select("tasks")
        .filter((item) => !task || item.name === application.storedNameOf(task))
        .map((item) => ({ key: item.entity_key, args: decode(item.arguments) })),
  };
}
