// What is known of each node at any moment: whether its process runs, which peers it sees, and the
// values that its agents have noted as `key=value`.

/** A value that changes with events. */
class History {
  constructor() {
    this.events = [];
    this.values = [];
  }

  change(event, value) {
    this.events.push(event);
    this.values.push(value);
  }

  /** The value after the last change at or before this event; undefined before the first. */
  at(event) {
    return this.values[firstAtLeast(this.events, event + 1) - 1];
  }
}

class States {
  constructor(run, kinds) {
    this._run = run;
    /** By node: the lives of its processes, {from, started, to, how}: events, and how it ended. */
    this.lives = run.nodes.map(() => []);
    this._peers = run.nodes.map(() => new Map());
    this._notes = run.nodes.map(() => new Map());
    const steps = kinds.map((kind) => this._stepOf(kind));
    for (let i = 0; i < run.count; ++i) {
      const node = run.node[i];
      const life = this.lives[node].at(-1);
      if (!life || life.how === 'crashed') this.lives[node].push({from: i});
      steps[run.kind[i]]?.(i, node);
    }
  }

  /** What an event of the kind changes. */
  _stepOf({name, mark}) {
    if (mark === 'start') return (i, node) => this._start(i, node);
    if (mark === 'crash') return (i, node) => this._end(i, node, 'crashed');
    if (mark === 'stop') return (i, node) => this._end(i, node, 'stopped');
    if (name === 'session_began') return (i, node) => this._see(i, node, true);
    if (name === 'session_ended') return (i, node) => this._see(i, node, false);
    if (name === 'agent_note') return (i, node) => this._note(i, node);
    return undefined;
  }

  _start(event, node) {
    const life = this.lives[node].at(-1);
    if (life.started === undefined && life.to === undefined) {
      life.started = event;  // some events come before it
      return;
    }
    this._forget(event, node);
    this.lives[node].push({from: event, started: event});
  }

  _end(event, node, how) {
    const life = this.lives[node].at(-1);
    if (life.to === undefined) Object.assign(life, {to: event, how});
    this._forget(event, node);
  }

  /** A process takes what it knew with it. */
  _forget(event, node) {
    for (const history of [...this._peers[node].values(), ...this._notes[node].values()])
      history.change(event, undefined);
  }

  _see(event, node, sees) {
    States._history(this._peers[node], this._run.peer[event] - 1).change(event, sees);
  }

  _note(event, node) {
    for (const [, key, value] of this._run.text(event).matchAll(/([\w.-]+)=(\S+)/g))
      States._history(this._notes[node], key).change(event, value);
  }

  static _history(histories, key) {
    if (!histories.has(key)) histories.set(key, new History());
    return histories.get(key);
  }

  /**
   * After the event: {life, sees: [node], notes: [[key, value]]}. A life is 'absent', 'running',
   * 'crashed' or 'stopped'.
   */
  at(event, node) {
    const life = this.lives[node].findLast(({from}) => from <= event);
    const known = (histories) => [...histories]
        .map(([key, history]) => [key, history.at(event)])
        .filter(([, value]) => value);
    return {
      life: !life ? 'absent' : life.to <= event ? life.how : 'running',
      sees: known(this._peers[node]).map(([peer]) => peer).sort((a, b) => a - b),
      notes: known(this._notes[node]),
    };
  }
}
