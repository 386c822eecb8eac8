// Which events are drawn: those of the chosen nodes and kinds.

class Filter {
  constructor(run) {
    this._run = run;
    this.kinds = run.kinds.map(kindOf);
    this.nodeShown = run.nodes.map(() => true);
    this.kindShown = this.kinds.map((kind) => !kind.hidden);
    /** How many events there are of each kind. */
    this.counts = new Uint32Array(this.kinds.length);
    for (const kind of run.kind) ++this.counts[kind];
    this.apply();
  }

  /** To be called after a change of what is shown. */
  apply() {
    const {count, kind, node} = this._run;
    const kinds = Uint8Array.from(this.kindShown);
    const nodes = Uint8Array.from(this.nodeShown);
    const alone = Uint8Array.from(this.kinds, (each) => each.alone);
    this.shown = new Uint8Array(count);
    /** Events that are drawn singly at every zoom. */
    this.alone = [];
    for (let i = 0; i < count; ++i) {
      this.shown[i] = kinds[kind[i]] & nodes[node[i]];
      if (alone[kind[i]] & this.shown[i]) this.alone.push(i);
    }
    this._before = sumsBefore(this.shown);
    /** The indexes of the nodes that have a column, from the left. */
    this.columns = this._run.nodes.map((_, index) => index).filter((i) => this.nodeShown[i]);
  }

  /** How many of the events from..to-1 are shown. */
  countShown(from, to) {
    return this._before[to] - this._before[from];
  }
}
