// Draws the space-time diagram: a column for each node, time downwards.

const SINGLE_EVENTS_MAX = 5000;  // with more in view, their density is drawn

class Picture {
  /** `model`: what there is to draw; see Page (main.js). */
  constructor(model) {
    this._model = model;
    this._passing = new Passing(model.run);
    /** Where events were drawn: {event, x, y}. */
    this.spots = [];
    /** Set while there are too many events for marks. */
    this.density = undefined;
  }

  draw(context) {
    const {view, filter, colours} = this._model;
    const width = context.canvas.width / this._model.pixelRatio;
    this._context = context;
    this._labels = new Labels(context, colours);
    this.spots = [];
    context.fillStyle = colours.paper;
    context.fillRect(0, 0, width, view.height);
    this._range();
    const many = filter.countShown(this.from, this.to) > SINGLE_EVENTS_MAX;
    this.density = many
        ? new Density(this._model.run, filter, view, this.from, this.to)
        : undefined;
    new Axis(this._model, this.from, this.to).draw(context, width);
    this._drawLines();
    if (many) this._drawDensity();
    else this._drawArrows();
    this._drawBroken(width);
    this._drawCursor(width);
    this._drawMarks(many);
  }

  /** A line through all columns where the broken promise was found. */
  _drawBroken(width) {
    const {run, view, colours} = this._model;
    if (!run.broken) return;
    const y = view.y(view.scale.placeOf(run.broken.at));
    this._context.fillStyle = colours.bad;
    this._context.fillRect(AXIS_WIDTH, y - 1, width, 2);
    this._labels.write('invariant violated', width - 8, y + LABEL_HEIGHT * 0.7,
                       {leftwards: true, width: 200, colour: colours.bad});
  }

  _drawCursor(width) {
    const {view, colours, cursor} = this._model;
    this._context.fillStyle = colours.accent;
    this._context.globalAlpha = 0.5;
    this._context.fillRect(AXIS_WIDTH, Math.round(cursor * view.height), width, 1);
    this._context.globalAlpha = 1;
  }

  _range() {
    const {place} = this._model.view.scale;
    const {top, span} = this._model.view;
    this.from = firstAtLeast(place, top - span * 0.02);
    this.to = firstAtLeast(place, top + span * 1.02);
  }

  _y(event) {
    return this._model.view.y(this._model.view.scale.place[event]);
  }

  /** A node's line is solid while its process runs. */
  _drawLines() {
    const {columns, states, view, colours} = this._model;
    const context = this._context;
    for (const node of columns.nodes) {
      const x = columns.x(node);
      context.strokeStyle = colours.faint;
      context.lineWidth = 1;
      context.setLineDash([2, 6]);
      this._line(x, 0, view.height);
      context.setLineDash([]);
      context.strokeStyle = colours.node(node);
      context.lineWidth = this.density ? 1 : 2.5;
      for (const {from, to} of states.lives[node])
        this._line(x, Math.max(this._y(from), 0),
                   Math.min(to === undefined ? view.height : this._y(to), view.height));
    }
  }

  _line(x, top, bottom) {
    if (bottom <= top) return;
    this._context.beginPath();
    this._context.moveTo(x, top);
    this._context.lineTo(x, bottom);
    this._context.stroke();
  }

  _drawDensity() {
    const {columns, colours} = this._model;
    this._context.globalAlpha = 0.55;  // so that texts can be read on it
    for (const node of columns.nodes)
      this.density.draw(this._context, node, columns.x(node), columns.width * 0.42,
                        colours.node(node));
    this._context.globalAlpha = 1;
  }

  _drawArrows() {
    const {run, filter, columns, followed} = this._model;
    const place = (event) => [columns.x(run.node[event]), this._y(event)];
    const arrows = new Arrows(run, filter, place);
    const add = (cause, effect) =>
      arrows.add(cause, effect, !followed.size ? 'usual'
          : followed.has(cause) && followed.has(effect) ? 'strong' : 'faint');
    for (let i = this.from; i < this.to; ++i) for (const cause of run.causes(i)) add(cause, i);
    this._passing.each(this.to, add);
    arrows.draw(this._context, this._model.colours);
  }

  /** Single events; with many in view, only the important ones, found and followed ones. */
  _drawMarks(many) {
    const {run, filter, followed, search} = this._model;
    const events = [];
    if (many) {
      const near = (sorted) => sorted.slice(firstAtLeast(sorted, this.from),
                                            firstAtLeast(sorted, this.to));
      events.push(...near(filter.alone));
    } else {
      for (let i = this.from; i < this.to; ++i) if (filter.shown[i]) events.push(i);
    }
    this._drawFound(search.found, many);
    const {chosen} = this._model;
    const asked = chosen === undefined ? followed : new Set([...followed, chosen]);
    for (const event of asked) if (!filter.shown[event] || many) events.push(event);
    const isCrash = (event) => filter.kinds[run.kind[event]].mark === 'crash';
    this._drawEach([...events.filter((event) => !isCrash(event)), ...events.filter(isCrash)]);
  }

  _drawEach(events) {
    const {run, filter, columns, colours, followed} = this._model;
    const last = new Map();  // of each column and kind, so that marks do not cover each other
    for (const event of events) {
      const x = columns.x(run.node[event]);
      if (x === undefined) continue;
      const y = this._y(event);
      const key = run.node[event] * 256 + run.kind[event];
      if (events.length > SINGLE_EVENTS_MAX && y - last.get(key) < 2) continue;
      last.set(key, y);
      this.spots.push({event, x, y});
      this._context.globalAlpha = !followed.size || followed.has(event) ? 1 : 0.2;
      drawMark(this._context, filter.kinds[run.kind[event]].mark, x, y,
               colours.node(run.node[event]), colours);
    }
    this._context.globalAlpha = 1;
    this._drawChosen();
    this._drawLabels();
    this._drawStubs();
  }

  _drawChosen() {
    const spot = this.spots.find(({event}) => event === this._model.chosen);
    if (!spot) return;
    this._context.strokeStyle = this._model.colours.accent;
    this._context.lineWidth = 2;
    this._context.beginPath();
    this._context.arc(spot.x, spot.y, 13, 0, CIRCLE);
    this._context.stroke();
  }

  /** Important events are written first, so that they keep their labels, and answers say more than
   * questions. */
  _drawLabels() {
    const {run, filter, followed, chosen} = this._model;
    if (this.spots.length > 2000) return;
    const kind = ({event}) => filter.kinds[run.kind[event]];
    const wanted = this.spots.filter(({event}) => !followed.size || followed.has(event));
    const rank = (spot) => (spot.event === chosen ? 0
        : kind(spot).mark === 'crash' ? 1
        : kind(spot).alone ? 2
        : kind(spot).mark === 'answer' ? 3 : 4);
    for (const now of [0, 1, 2, 3, 4])
      for (const spot of wanted) if (rank(spot) === now) this._label(spot, kind(spot));
  }

  /** To the left of the first column, to the right of the others, where messages leave room. */
  _label({event, x, y}, kind) {
    const {run, columns, colours} = this._model;
    const text = labelOf(run, kind, event, this.density !== undefined);
    if (!text || columns.width < 60) return;
    const leftwards = columns.nodes[0] === run.node[event];
    const grave = ['crash', 'loss'].includes(kind.mark);
    this._labels.write(text, leftwards ? x - 14 : x + 14, y, {
      leftwards,
      width: leftwards || columns.isLast(run.node[event]) ? columns.outside - 18
                                                          : columns.width * 0.75,
      most: kind.alone ? 3 : 2,
      colour: grave ? colours.bad : kind.mark === 'suspects' ? colours.warning : colours.text,
    });
  }

  /** A short line towards the peer for what came from there, but whose cause was not recorded. */
  _drawStubs() {
    const {run, columns, colours} = this._model;
    this._context.strokeStyle = colours.muted;
    this._context.setLineDash([2, 2]);
    for (const {event, x, y} of this.spots) {
      if (!run.causeLost[event] || !run.peer[event]) continue;
      const towards = (columns.x(run.peer[event] - 1) ?? x + 1) < x ? -1 : 1;
      this._context.beginPath();
      this._context.moveTo(x, y);
      this._context.lineTo(x + towards * 18, y - 6);
      this._context.stroke();
    }
    this._context.setLineDash([]);
  }

  /** Behind the marks. */
  _drawFound(found, many) {
    const {run, columns, colours} = this._model;
    const context = this._context;
    context.fillStyle = colours.found;
    const last = new Map();
    for (let at = firstAtLeast(found, this.from); found[at] < this.to; ++at) {
      const node = run.node[found[at]];
      const x = columns.x(node);
      const y = this._y(found[at]);
      if (x === undefined || y - last.get(node) < 2) continue;
      last.set(node, y);
      if (!many && !this._model.filter.shown[found[at]]) this.spots.push({event: found[at], x, y});
      context.fillRect(x - 16, y - (many ? 1 : 8), 32, many ? 2 : 16);
    }
  }
}
