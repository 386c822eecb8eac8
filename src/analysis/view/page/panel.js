// The panel beside the picture: the chosen event, what became of its message, what happened in the
// run, and the legend.

const STORY_MAX = 60;  // lines
const HAPPENED_MAX = 100;  // lines
const ALIKE_MAX = 2;  // lines after one that says the same

class Panel {
  constructor(model, choose) {
    this._model = model;
    this._choose = choose;
  }

  /** "Node 1" in its colour. */
  _nodeName(index) {
    const {run, colours} = this._model;
    const name = make('b', {}, `${run.noun} ${run.nodes[index].id}`);
    name.style.color = colours.node(index);
    return name;
  }

  /** Shows an event, or how to choose one. */
  show(event) {
    const details = find('details');
    if (event === undefined) {
      details.replaceChildren(
        make('p', {className: 'hint'}, 'Click an event to follow its message to every node.'));
      return;
    }
    const {run, filter, followed} = this._model;
    const kind = filter.kinds[run.kind[event]];
    details.replaceChildren(
      make('h2', {}, kind.title),
      make('p', {}, this._nodeName(run.node[event]), ` at ${moment(run.time[event])}`,
           ...(run.peer[event] ? [', about ', this._nodeName(run.peer[event] - 1)] : [])),
      ...[run.text(event), ...run.contents(event)].map((text) => make('p', {className: 'text'}, text)));
    if (run.causeLost[event])
      details.append(make('p', {className: 'hint'}, 'Its cause was not recorded.'));
    if (followed.size) details.append(this._story([...followed]));
  }

  /** The events of a broadcast, one a line. */
  _story(events) {
    const {run, filter} = this._model;
    const told = events.filter((event) => filter.shown[event]);
    const start = run.time[told[0]];
    const lines = told.slice(0, STORY_MAX)
        .map((event) => this._line(event, `+${duration(run.time[event] - start)}`));
    const more = told.length - lines.length;
    return make('section', {}, make('h3', {}, 'Message trace'),
                make('ol', {className: 'story'}, ...lines),
                ...(more > 0 ? [make('p', {className: 'hint'}, `and ${more} more`)] : []));
  }

  _line(event, when, others = 0) {
    const {run} = this._model;
    return make('li', {}, make(
      'button', {onclick: () => this._choose(event), title: run.text(event)},
      make('span', {className: 'when'}, when), this._nodeName(run.node[event]),
      others ? ` (and ${others} more)` : '', ` ${this._deed(event)}`));
  }

  /** Crashes, losses of peers and the like; of a failed run the last ones. */
  drawHappened() {
    const {run, filter, states} = this._model;
    const isFirst = (event) => states.lives[run.node[event]][0].started === event;
    const told = this._grouped(filter.alone.filter((event) => !isFirst(event)));
    const shown = run.broken ? told.slice(-HAPPENED_MAX) : told.slice(0, HAPPENED_MAX);
    const lines = shown.map(({event, others}) =>
      this._line(event, moment(run.time[event], 1e6), others));
    const list = find('happened').querySelector('ol');
    list.replaceChildren(...lines);
    find('happened').hidden = !lines.length;
    if (run.broken) list.scrollTop = list.scrollHeight;
  }

  /** If many nodes tell the same, one after the other, the first one stands for all. */
  _grouped(events) {
    const groups = [];
    for (const event of events) {
      const deed = this._deed(event);
      if (groups.at(-1)?.deed !== deed) groups.push({deed, events: []});
      groups.at(-1).events.push(event);
    }
    return groups.flatMap(({events: [first, ...others]}) => others.length > ALIKE_MAX
        ? [{event: first, others: others.length}]
        : [first, ...others].map((event) => ({event, others: 0})));
  }

  _deed(event) {
    const {run, filter} = this._model;
    const {mark, title} = filter.kinds[run.kind[event]];
    const peer = run.peer[event] ? run.nodes[run.peer[event] - 1].id : undefined;
    switch (mark) {
      case 'sent':
        return `sends to ${peer}`;
      case 'received':
        return `receives from ${peer}`;
      case 'line':
        return `reads “${after(run.text(event), ': ')}”`;
      case 'answer':
        return `replies “${after(run.text(event), ': ')}”`;
      case 'suspects':
        return `marks peer ${peer} down: ${evidence(run.text(event))}`;
      case 'crash':
        return 'crashes';
      case 'start':
        return 'starts';
      case 'stop':
        return 'is stopped';
      case 'loss':
        return run.text(event);
    }
    return peer === undefined ? title : `${title}: ${peer}`;
  }

  /** Explains the marks that occur in this run. */
  drawLegend() {
    const {filter, colours} = this._model;
    const seen = new Set();
    const rows = [];
    filter.kinds.forEach((kind, i) => {
      if (!filter.counts[i] || kind.hidden || kind.mark === 'none' || seen.has(kind.mark)) return;
      seen.add(kind.mark);
      rows.push(make('li', {}, markImage(kind.mark, colours.node(0), colours), kind.title));
    });
    find('legend').replaceChildren(...rows);
  }
}
