// Short texts beside events, as many as there is room for.

const LABEL_HEIGHT = 15;
const LABEL_FONT = '12px system-ui, sans-serif';

/** What follows the first occurrence of `mark`; everything if there is none. */
function after(text, mark) {
  const at = text.indexOf(mark);
  return at < 0 ? text : text.slice(at + mark.length);
}

/** Why a peer is not seen any longer, in short. */
function evidence(text) {
  return after(text, ': ').split(/[;,(]/)[0];
}

/** The label of an event; undefined if its mark says enough. `briefly`: without the reason. */
function labelOf(run, kind, event, briefly) {
  const text = run.text(event);
  const peer = run.peer[event] ? run.nodes[run.peer[event] - 1].id : undefined;
  switch (kind.mark) {
    case 'line':
    case 'answer':
      return after(text, ': ');
    case 'sees':
      return `peer ${peer} up`;
    case 'suspects':
      return briefly ? `peer ${peer} down` : `peer ${peer} down: ${evidence(text)}`;
    case 'crash':
      return 'crashed';
    case 'start':
      return 'starts';
    case 'stop':
      return 'stopped';
    case 'note':
    case 'warning':
    case 'loss':
      return text;
  }
  return undefined;
}

/** Keeps labels apart. */
class Labels {
  constructor(context, colours) {
    this._context = context;
    this._colours = colours;
    this._taken = [];  // [left, top, right, bottom]
  }

  /** Keeps a place free of labels. */
  block(left, top, right, bottom) {
    this._taken.push([left, top, right, bottom]);
  }

  /**
   * Writes the text with its left (or, if `leftwards`, right) end there, in up to `most` lines of
   * this width, or in fewer if there is no room for them; not at all if another label is in the way.
   */
  write(text, x, y, {leftwards, width, colour, most = 2}) {
    // Where not even a letter fits, which is so for most of many, nothing need be measured.
    const beginning = leftwards ? x - 1 : x;
    if (!this._isFree(beginning, y - LABEL_HEIGHT / 2, beginning + 1, y + LABEL_HEIGHT / 2)) return;
    this._context.font = LABEL_FONT;
    for (let count = most; count > 0; --count) {
      const lines = this._wrap(text, width, count);
      const size = Math.max(...lines.map((line) => this._context.measureText(line).width));
      const top = y - LABEL_HEIGHT / 2;
      const left = leftwards ? x - size : x;
      const bottom = top + lines.length * LABEL_HEIGHT;
      if (!this._isFree(left, top, left + size, bottom)) continue;
      this.block(left, top, left + size, bottom);
      this._cover(left - 2, top, size + 4, lines.length * LABEL_HEIGHT);
      this._context.fillStyle = colour;
      this._context.textAlign = leftwards ? 'right' : 'left';
      this._context.textBaseline = 'middle';
      lines.forEach((line, i) => this._context.fillText(line, x, y + i * LABEL_HEIGHT));
      return;
    }
  }

  /** Lines behind a text hardly show. */
  _cover(left, top, width, height) {
    this._context.fillStyle = this._colours.paper;
    this._context.globalAlpha = 0.8;
    this._context.fillRect(left, top, width, height);
    this._context.globalAlpha = 1;
  }

  _isFree(left, top, right, bottom) {
    return !this._taken.some(([l, t, r, b]) => l < right && left < r && t < bottom && top < b);
  }

  /** Up to `most` lines that are broken at spaces. */
  _wrap(text, width, most) {
    const line = this._fit(text, width);
    const space = most > 1 && line.endsWith('…') ? line.lastIndexOf(' ') : -1;
    return space < 1 ? [line]
                     : [text.slice(0, space), ...this._wrap(text.slice(space + 1), width, most - 1)];
  }

  /** The text, or as much of its beginning as the width allows. */
  _fit(text, width) {
    const fits = (shown) => this._context.measureText(shown).width <= width;
    if (fits(text)) return text;
    let length = Math.min(text.length, Math.ceil(width / 4));
    while (length > 0 && !fits(text.slice(0, length) + '…')) --length;
    return length > 2 ? text.slice(0, length) + '…' : '';
  }
}
