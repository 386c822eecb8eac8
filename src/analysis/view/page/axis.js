// The times beside the picture, and the lines behind it.

const TICK_APART = 64;  // pixels, at least
const TICK_HEIGHT = 15;
const QUIET_NS = 20e6;  // a longer time without events is named, if the picture is spread out

class Axis {
  /** For events from..to-1. */
  constructor({view, run, filter, colours, cursor}, from, to) {
    Object.assign(this, {_view: view, _run: run, _filter: filter, _colours: colours, from, to});
    this._cursor = cursor * view.height;
  }

  draw(context, width) {
    this._context = context;
    context.font = '11px system-ui, sans-serif';
    context.textBaseline = 'middle';
    context.textAlign = 'right';
    context.lineWidth = 1;
    const ticks = this._view.scale.spread ? this._ticksAtEvents() : this._roundTicks();
    for (const [y, text] of ticks) {
      context.strokeStyle = this._colours.grid;
      context.beginPath();
      context.moveTo(AXIS_WIDTH, Math.round(y) + 0.5);
      context.lineTo(width, Math.round(y) + 0.5);
      context.stroke();
      this._write(text, AXIS_WIDTH - 10, y);
    }
    if (this._view.scale.spread) this._drawQuiet(context, width);
  }

  _write(text, x, y) {
    if (Math.abs(y - this._cursor) < TICK_HEIGHT) return;  // the cursor has its own label
    this._context.fillStyle = this._colours.muted;
    this._context.fillText(text, x, y);
  }

  /** At 1, 2 or 5 times a power of ten milliseconds. */
  _roundTicks() {
    const {top, span, height} = this._view;
    const least = span / height * TICK_APART;
    const power = 10 ** Math.floor(Math.log10(least));
    const step = power * [1, 2, 5, 10].find((factor) => factor * power >= least);
    const ticks = [];
    for (let at = Math.max(Math.ceil(top / step), 0); at * step < top + span; ++at)
      ticks.push([this._view.y(at * step), moment(at * step * NS_PER_MS, step * NS_PER_MS)]);
    return ticks;
  }

  _ticksAtEvents() {
    const {scale} = this._view;
    const ticks = [];
    let next = TICK_HEIGHT / 2;
    while (next < this._view.height) {
      const event = firstAtLeast(scale.place, this._view.placeAt(next), this.from, this.to);
      if (event === this.to) break;
      const y = this._view.y(scale.place[event]);
      ticks.push([y, moment(this._run.time[event], 1e5)]);
      next = y + TICK_APART;
    }
    return ticks;
  }

  /** Bands where nothing happens for long, which the picture shows shorter than they are. */
  _drawQuiet(context, width) {
    const {place} = this._view.scale;
    const {time} = this._run;
    if (this.to - this.from > SINGLE_EVENTS_MAX) return;
    context.textAlign = 'center';
    const {shown} = this._filter;
    let last = this.from;
    for (let i = this.from; i < this.to; ++i) {
      if (!shown[i]) continue;
      const quiet = time[i] - time[last];
      const [top, bottom] = [this._view.y(place[last]), this._view.y(place[i])];
      last = i;
      if (quiet < QUIET_NS || bottom - top < 26) continue;
      context.fillStyle = this._colours.quiet;
      context.fillRect(0, top + 8, width, bottom - top - 16);
      this._write(`${duration(quiet)} later`, AXIS_WIDTH / 2, (top + bottom) / 2);
    }
  }
}
