// Arrows from causes to effects on other nodes.

const HEAD = 7;  // length of an arrow's head
const PLAIN_ABOVE = 1000;  // with more arrows, dashed ones are thin lines: dashes take long to draw

/** For each block of events, the earliest cause: finds arrows that pass through the view. */
class Passing {
  constructor(run) {
    this._run = run;
    this._earliest = new Uint32Array(Math.ceil(run.count / Passing.BLOCK)).fill(run.count);
    this._earliest.forEach((_, block) => {
      const end = Math.min((block + 1) * Passing.BLOCK, run.count);
      for (const cause of run.causes(block * Passing.BLOCK, end))
        if (cause < this._earliest[block]) this._earliest[block] = cause;
    });
  }

  /** Calls see(cause, effect) for arrows that end at `to` or later and begin before. */
  each(to, see) {
    for (let block = Math.floor(to / Passing.BLOCK); block < this._earliest.length; ++block) {
      if (this._earliest[block] >= to) continue;
      const end = Math.min((block + 1) * Passing.BLOCK, this._run.count);
      for (let i = Math.max(block * Passing.BLOCK, to); i < end; ++i)
        for (const cause of this._run.causes(i)) if (cause < to) see(cause, i);
    }
  }
}
Passing.BLOCK = 512;

class Arrows {
  /** `place(event)` is [x, y], or undefined if the event has no column. */
  constructor(run, filter, place) {
    this._run = run;
    this._filter = filter;
    this._place = place;
    this._pens = new Map();  // look -> [[x, y, x, y]]
    this.count = 0;
  }

  /** Adds the arrow between two events, if both are shown and on different nodes. */
  add(cause, effect, emphasis) {
    const {node, kind} = this._run;
    const {shown, kinds} = this._filter;
    if (node[cause] === node[effect] || !shown[effect] || !this._filter.nodeShown[node[cause]])
      return;
    const group = kinds[kind[effect]].group;
    const look = `${node[cause]} ${group === 'messages' ? 'message' : 'answer'} ${emphasis}`;
    if (!this._pens.has(look)) this._pens.set(look, []);
    this._pens.get(look).push([...this._place(cause), ...this._place(effect)]);
    ++this.count;
  }

  draw(context, colours) {
    for (const [look, lines] of this._pens) {
      const [node, sort, emphasis] = look.split(' ');
      const usual = sort === 'message' ? 0.75 : 0.4;
      context.globalAlpha = {strong: 1, usual, faint: 0.1}[emphasis];
      context.strokeStyle = context.fillStyle = colours.node(Number(node));
      context.lineWidth = sort === 'message' ? (emphasis === 'strong' ? 2.4 : 1.5) : 1;
      context.setLineDash(sort === 'message' || this.count > PLAIN_ABOVE ? [] : [3, 4]);
      context.beginPath();
      for (const [x, y, toX, toY] of lines) {
        context.moveTo(x, y);
        context.lineTo(toX, toY);
      }
      context.stroke();
      context.setLineDash([]);
      if (sort !== 'message' && this.count > PLAIN_ABOVE) continue;
      context.beginPath();
      for (const line of lines) Arrows._head(context, line, sort === 'message' ? HEAD : HEAD - 2);
      context.fill();
    }
    context.globalAlpha = 1;
  }

  static _head(context, [fromX, fromY, x, y], size) {
    const length = Math.hypot(x - fromX, y - fromY);
    if (length < 2 * size) return;
    const [dx, dy] = [(x - fromX) / length * size, (y - fromY) / length * size];
    const [tipX, tipY] = [x - dx * 0.6, y - dy * 0.6];  // beside the mark of the event
    context.moveTo(tipX, tipY);
    context.lineTo(tipX - dx + dy * 0.45, tipY - dy - dx * 0.45);
    context.lineTo(tipX - dx - dy * 0.45, tipY - dy + dx * 0.45);
    context.closePath();
  }
}
