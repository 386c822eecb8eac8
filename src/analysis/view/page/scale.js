// Where events lie in the picture. A place is a distance from the begin of the run: in milliseconds
// (true to scale), or in steps that hardly grow with the time between two events, so that a message
// of 0.1 ms and a pause of a second are both seen (spread out).

const NS_PER_MS = 1e6;
const LEGIBLE = 4;  // pixels for a place of a picture that is spread out
const MARGIN = 0.08;  // of the view, before the begin of the run and after its end

class Scale {
  /** `shown`: whether each event takes room if the picture is spread out. */
  constructor(run, spread, shown) {
    this.spread = spread;
    this._time = run.time;
    /** The place of each event, ascending. */
    this.place = spread ? Scale._steps(run.time, shown) : run.time.map((time) => time / NS_PER_MS);
  }

  static _steps(time, shown) {
    const place = new Float64Array(time.length);
    let last = 0;  // the last event that takes room
    for (let i = 1; i < time.length; ++i) {
      place[i] = place[last] + Scale._step(time[i] - time[last]);
      if (!shown[i]) continue;
      place[i] += 0.1;
      last = i;
    }
    return place;
  }

  /** 0 for no time, 2 for 0.1 ms, 4 for 1 ms, 6 for a second. */
  static _step(ns) {
    return 4 * ns / (ns + 1e5) + 0.6 * Math.log10(1 + ns / NS_PER_MS);
  }

  get begin() {
    return this.place[0] ?? 0;
  }

  get end() {
    return this.place.at(-1) ?? 0;
  }

  placeOf(time) {
    return Scale._between(this._time, this.place, time);
  }

  timeAt(place) {
    return Scale._between(this.place, this._time, place);
  }

  /** The value of the line through (from, to) at `x`; beyond its ends that of the nearest end. */
  static _between(from, to, x) {
    const next = firstAtLeast(from, x);
    if (next === 0) return to[0] ?? 0;
    if (next === from.length) return to[next - 1];
    const share = (x - from[next - 1]) / (from[next] - from[next - 1]);
    return to[next - 1] + share * (to[next] - to[next - 1]);
  }
}

/** The part of the picture that is in view, in places downwards and pixels to the right. */
class Viewport {
  constructor(scale, height) {
    this.height = height;
    this.left = 0;
    this.rescale(scale);
  }

  /** Shows everything. */
  rescale(scale) {
    this.scale = scale;
    this._whole = Math.max(scale.end - scale.begin, 0.002) / (1 - 2 * MARGIN);
    this._look(scale.begin, this._whole);
  }

  /** Shows the beginning, as much of it as can be read if it is spread out. */
  begin() {
    if (this.scale.spread) this._look(-Infinity, this.height / LEGIBLE);
  }

  y(place) {
    return (place - this.top) / this.span * this.height;
  }

  placeAt(y) {
    return this.top + y / this.height * this.span;
  }

  /** Moves the picture up by so many pixels. */
  scroll(pixels) {
    this._look(this.top + pixels / this.height * this.span, this.span);
  }

  /** Shows `factor` times as much; what is at `y` stays there. */
  zoom(factor, y = this.height / 2) {
    const place = this.placeAt(y);
    const span = this._allowed(this.span * factor);
    this._look(place - y / this.height * span, span);
  }

  show(from, to) {
    this._look(from, to - from);
  }

  /** Brings a place into view, near the middle if it was not there. */
  reveal(place) {
    const y = this.y(place);
    if (y < 40 || y > this.height - 40) this._look(place - this.span / 2, this.span);
  }

  _allowed(span) {
    const least = this.scale.spread ? 2 : 1e-4;
    return Math.min(Math.max(span, least), this._whole);
  }

  _look(top, span) {
    this.span = this._allowed(span);
    const margin = MARGIN * this.span;
    const last = this.scale.end + margin - this.span;
    this.top = Math.max(Math.min(top, last), this.scale.begin - margin);
  }
}

/** "1.234 s", "12.3 ms" or "250 µs". */
function duration(ns) {
  const size = Math.abs(ns);
  if (size >= 1e9) return (ns / 1e9).toFixed(size >= 1e10 ? 1 : 2) + ' s';
  if (size >= 1e6) return (ns / 1e6).toFixed(size >= 1e8 ? 0 : 1) + ' ms';
  return Math.round(ns / 1e3) + ' µs';
}

/** A time since the first event, in steps of `resolution` nanoseconds: "2.1047 s", "16.3 ms". */
function moment(ns, resolution = ns >= 1e9 ? 1e5 : 1e4) {
  const [unit, name] = ns >= 1e9 ? [1e9, 's'] : [1e6, 'ms'];
  const digits = Math.ceil(Math.log10(unit / resolution));
  return `${(ns / unit).toFixed(Math.min(Math.max(digits, 0), 6))} ${name}`;
}
