// Puts the page together. A model that all parts share:
//
//   run, states        what was recorded
//   filter, search     what is wanted of it
//   view, columns      what is in sight
//   followed           events of the chosen message, a Set; `chosen`: the event that was clicked
//   cursor             height of the line at which the nodes' states are shown, as a part of the
//                      picture's
//   colours            of the present theme

const MARK_RADIUS = 4;  // pixels
const VIRTUAL_MS_MAX = 1e11;  // the clocks of a simulation begin in 1970

class Page {
  constructor(run) {
    const filter = new Filter(run);
    this.model = {
      run,
      filter,
      states: new States(run, filter.kinds),
      search: new Search(run),
      view: new Viewport(new Scale(run, run.count <= SINGLE_EVENTS_MAX, filter.shown), 600),
      columns: new Columns(filter.columns, 1000),
      followed: new Set(),
      chosen: undefined,
      cursor: 0.5,
      colours: readColours(),
      pixelRatio: 1,
    };
    this.picture = new Picture(this.model);
    this.overview = new Overview(find('overview'), this.model);
    this.panel = new Panel(this.model, (event) => this.choose(event, true));
    this.cards = new Cards(this.model);
    this.choices = new Choices(this.model, () => this.refilter());
    /** How long each drawing took, in milliseconds; and when the first one was done. */
    this.frames = [];
    this.opened = undefined;
    this._describe();
    this.panel.show(undefined);
    this._showBroken();
    this.resize();
    this._begin();
    new ResizeObserver(() => this.resize()).observe(find('diagram'));
  }

  _describe() {
    const {run} = this.model;
    const noun = run.nodes.length === 1 ? run.noun : run.nouns;
    const nodes = `${run.nodes.length} ${noun.toLowerCase()}`;
    const start = run.start < VIRTUAL_MS_MAX
        ? 'simulated'
        : new Date(run.start).toISOString().replace('T', ' ').replace(/\..*/, ' UTC');
    document.title = `Ovid: ${nodes}, ${start}`;
    find('title').textContent = `A run of ${nodes}`;
    find('about').textContent = `${start}, ${duration(run.lasting)}, ` +
        `${run.count.toLocaleString('en')} events`;
    find('remarks').replaceChildren(...run.remarks.map((remark) => make('p', {}, remark)));
  }

  _showBroken() {
    const {broken} = this.model.run;
    if (!broken) return;
    find('broken').hidden = false;
    find('reason').textContent = broken.why;
    find('broken').onclick = () => this._begin();
  }

  /** A failed run opens at its first broken promise, with what led to it. */
  _begin() {
    const {run, view} = this.model;
    view.begin();
    if (run.broken) {
      const place = view.scale.placeOf(run.broken.at);
      const span = view.scale.spread ? view.span : 200;
      view.show(place - span * 0.8, place + span * 0.2);
      this.model.cursor = (view.y(place) + 1) / view.height;
      this.point(this._breaking());
    }
    this.redraw();
  }

  /** What the checker has seen last: an event of that moment, if possible one that says much. */
  _breaking() {
    const {run, filter} = this.model;
    const telling = ['received', 'warning', 'loss', 'suspects', 'answer'];
    const node = /(?:node (?=\d)|^box )([\w-]+)/.exec(run.broken.why)?.[1];
    const score = (event) => (String(run.nodes[run.node[event]].id) === node ? 10 : 0) +
        telling.indexOf(filter.kinds[run.kind[event]].mark);
    const end = run.at(run.broken.at + 1);
    let best;
    for (let i = end - 1; i >= 0 && run.time[i] >= run.time[end - 1]; --i)
      if (filter.shown[i] && (best === undefined || score(i) > score(best))) best = i;
    return best;
  }

  /** Shows an event without following its message. */
  point(event) {
    this.model.chosen = event;
    this.model.followed = new Set();
    this.panel.show(event);
  }

  resize() {
    const {model} = this;
    const canvas = find('picture');
    const {clientWidth: width, clientHeight: height} = canvas;
    const pixelRatio = Math.min(window.devicePixelRatio || 1, 2);
    const size = [width, height, pixelRatio].join();
    if (size === this._size) return;
    this._size = size;
    model.pixelRatio = pixelRatio;
    canvas.width = width * model.pixelRatio;
    canvas.height = height * model.pixelRatio;
    model.view.height = height;
    this._prepare();
  }

  /** To be called after a change of size, filter, scale or colours. */
  _prepare() {
    this.model.columns = new Columns(this.model.filter.columns, find('picture').clientWidth);
    const {clientWidth, clientHeight} = find('overview');
    this.overview.prepare(clientWidth, clientHeight);
    this.panel.drawHappened();
    this.panel.drawLegend();
    this.choices.draw();
    this.redraw();
  }

  refilter() {
    this.model.filter.apply();
    this.rescale(this.model.view.scale.spread);
  }

  recolour() {
    this.model.colours = readColours();
    this.panel.show(this.model.chosen);
    this._prepare();
  }

  /** True to scale, or spread out; the middle of the view stays. */
  rescale(spread) {
    const {view, run, filter} = this.model;
    if (spread || view.scale.spread) {
      const [from, to] = [view.scale.timeAt(view.top), view.scale.timeAt(view.top + view.span)];
      view.rescale(new Scale(run, spread, filter.shown));
      view.show(view.scale.placeOf(from), view.scale.placeOf(to));
    }
    this._prepare();
  }

  redraw() {
    this._planned ??= requestAnimationFrame(() => {
      this._planned = undefined;
      this.draw();
    });
  }

  draw() {
    const begin = performance.now();
    const context = find('picture').getContext('2d');
    const {pixelRatio} = this.model;
    context.setTransform(pixelRatio, 0, 0, pixelRatio, 0, 0);
    this.picture.draw(context);
    this._drawCursor(context);
    this.overview.draw();
    this.cards.show(this._eventAtCursor());
    const end = performance.now();
    this.opened ??= end;
    this.frames.push(end - begin);
  }

  /** The time at the cursor, over the axis. */
  _drawCursor(context) {
    const {view, colours, cursor} = this.model;
    const y = Math.round(cursor * view.height);
    context.fillStyle = colours.accent;
    context.fillRect(0, y - 9, AXIS_WIDTH, 18);
    context.fillStyle = colours.paper;
    context.font = LABEL_FONT;
    context.textAlign = 'right';
    context.fillText(moment(view.scale.timeAt(view.placeAt(y))), AXIS_WIDTH - 10, y + 1);
  }

  /** The last event above the cursor, or just below it: the mouse may be on its mark. */
  _eventAtCursor() {
    const {view, cursor} = this.model;
    const place = view.placeAt(cursor * view.height + MARK_RADIUS);
    return Math.max(firstAtLeast(view.scale.place, place) - 1, 0);
  }

  /** Follows the event's message; undefined: none. */
  choose(event, reveal = false) {
    const {model} = this;
    model.chosen = event;
    const followed = event === undefined ? [] : follow(model.run, event);
    model.followed = new Set(followed.length > 1 ? followed : []);
    if (reveal) model.view.reveal(model.view.scale.place[event]);
    this.panel.show(event);
    this.redraw();
  }

  find(words) {
    this.model.search.find(words);
    const {found} = this.model.search;
    find('found').textContent = words.trim() ? `${found.length.toLocaleString('en')} found` : '';
    this.redraw();
  }

  findNext(backwards) {
    const next = this.model.search.next(this.model.chosen ?? -1, backwards);
    if (next !== undefined) this.choose(next, true);
  }
}

let page;  // for controls, and for those who try things in the browser's console
readRun(find('run').textContent).then((run) => {
  markRepeats(run);
  page = new Page(run);
  new Controls(page);
}, (error) => {
  find('about').textContent = `Cannot load this page: ${error.message}`;
  throw error;
});
