// The picture of many events: for each node and moment, how many messages left it (to the left of
// its line) and how many arrived or were acknowledged (to the right).

const ROW_HEIGHT = 2;

class Density {
  /** Counts the shown events from..to-1 by rows of the view. */
  constructor(run, filter, view, from, to) {
    this.rows = Math.ceil(view.height / ROW_HEIGHT);
    // Of each node in turn: the rows of what it sent, and those of everything else.
    this._counts = new Uint32Array(2 * run.nodes.length * this.rows);
    const sides = Uint8Array.from(filter.kinds, ({mark}) => (mark === 'sent' ? 0 : 1));
    for (let row = 0, i = from; row < this.rows; ++row) {
      const below = view.placeAt((row + 1) * ROW_HEIGHT);
      const end = row + 1 === this.rows ? to : firstAtLeast(view.scale.place, below, i, to);
      this._countRow(row, run, filter.shown, sides, i, end);
      i = end;
    }
    this.most = this._counts.reduce((most, count) => Math.max(most, count), 1);
  }

  _countRow(row, {node, kind}, shown, sides, from, to) {
    const counts = this._counts;
    const rows = this.rows;
    for (let i = from; i < to; ++i)
      counts[(2 * node[i] + sides[kind[i]]) * rows + row] += shown[i];
  }

  _side(node, side) {
    const at = (2 * node + side) * this.rows;
    return this._counts.subarray(at, at + this.rows);
  }

  /** The events of a node at a height of the picture: [sent, others]. */
  at(node, y) {
    return [0, 1].map((side) => this._side(node, side)[Math.floor(y / ROW_HEIGHT)] ?? 0);
  }

  /** Draws a node's column; a width grows with the square root, so that few are seen too. */
  draw(context, node, x, halfWidth, colour) {
    context.fillStyle = colour;
    const [sent, others] = [this._side(node, 0), this._side(node, 1)];
    const width = (count) => (count ? Math.max(halfWidth * Math.sqrt(count / this.most), 1) : 0);
    for (let row = 0; row < this.rows; ++row) {
      const left = width(sent[row]);
      const all = left + width(others[row]);
      if (all) context.fillRect(x - left, row * ROW_HEIGHT, all, ROW_HEIGHT);
    }
  }
}
