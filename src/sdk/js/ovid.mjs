// Ovid's entities for Node.js 26 and later. Programs import only this file. ovid.d.mts documents
// the API, and the manual's page "The worker protocol" what the library exchanges with Ovid.

export {
  atEnd,
  constraint,
  eventually,
  invariant,
  leadsTo,
  sometimes,
} from "./ovid-library/checks.mjs";
export { connect } from "./ovid-library/client.mjs";
export { Entity } from "./ovid-library/entity.mjs";
export {
  CallError,
  Cancelled,
  GaveUp,
  HandlerFailed,
  InvalidCall,
  NotExecuted,
  NotYet,
  OutcomeUnknown,
  Refused,
  RetryAfter,
  TimedOut,
} from "./ovid-library/errors.mjs";
export { Fake, outside } from "./ovid-library/outside.mjs";
export { Sandbox } from "./ovid-library/sandbox.mjs";
export {
  array,
  boolean,
  date,
  integer,
  json,
  map,
  named,
  nullable,
  number,
  object,
  oneOf,
  optional,
  publicMethod as public,
  query,
  record,
  set,
  signal,
  string,
  withDefault,
  withDescription,
} from "./ovid-library/schema.mjs";
export { Table } from "./ovid-library/table.mjs";
export { log, task } from "./ovid-library/task.mjs";
export { serve } from "./ovid-library/worker.mjs";
export { Workflow } from "./ovid-library/workflow.mjs";
