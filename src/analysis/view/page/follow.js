// Follows messages: from any event of a record back to where it was sent, and from there to all
// deliveries of the same broadcast and their acknowledgements.

const FOLLOWED_MAX = 5000;

/** An event and those of its records that matter. */
class Trail {
  constructor(run) {
    this._run = run;
    this._seen = new Map();  // event -> [first, end) of its records
  }

  /** The records of `event` that are the same as first..end-1 of a neighbour; none: undefined. */
  _shared(event, neighbour, [first, end]) {
    const run = this._run;
    const own = [run.first[event], run.first[event] + run.records[event]];
    if (!run.first[event] || !run.first[neighbour]) return own;
    const sameSession = run.node[event] === run.node[neighbour]
        ? run.peer[event] === run.peer[neighbour]
        : true;
    if (!sameSession) return own;  // another peer's record of the broadcast, with its own number
    const both = [Math.max(own[0], first), Math.min(own[1], end)];
    return both[0] < both[1] ? both : undefined;
  }

  /** Adds what can be reached from the event by its neighbours; returns those without any. */
  walk(event, range, neighbours) {
    const ends = [];
    const waiting = [[event, range]];
    while (waiting.length && this._seen.size < FOLLOWED_MAX) {
      const [at, records] = waiting.pop();
      this._seen.set(at, records);
      const next = [];
      for (const each of neighbours(at)) {
        const shared = this._shared(each, at, records);
        if (shared) next.push([each, shared]);
      }
      if (!next.length) ends.push([at, records]);
      waiting.push(...next.filter(([each]) => !this._seen.has(each)));
    }
    return ends;
  }

  get events() {
    return [...this._seen.keys()].sort((a, b) => a - b);
  }
}

/** The events of the same message or broadcast, ascending; at least the event itself. */
function follow(run, event) {
  const range = [run.first[event], run.first[event] + run.records[event]];
  const origins = new Trail(run).walk(event, range, (each) => run.causes(each));
  const trail = new Trail(run);
  for (const [origin, records] of origins)
    trail.walk(origin, records, (each) => run.effects(each));
  return trail.events;
}
