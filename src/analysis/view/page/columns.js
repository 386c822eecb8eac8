// Where the nodes' columns stand, from the left.

const AXIS_WIDTH = 84;     // of the times beside the picture
const COLUMN_LEAST = 34;   // narrower ones are scrolled sideways
const COLUMN_MOST = 340;
const BESIDE = 0.45;  // columns' room for texts on each side

class Columns {
  /** For the indexes of nodes that are shown. */
  constructor(nodes, pictureWidth) {
    const room = pictureWidth - AXIS_WIDTH;
    this.nodes = nodes;
    this.pictureWidth = pictureWidth;
    this.scrolled = 0;
    const widths = nodes.length + 2 * BESIDE;
    this.width = Math.min(Math.max(room / widths, COLUMN_LEAST), COLUMN_MOST);
    this.scrollMost = Math.max(this.width * widths - room, 0);
    /** The left edge of the first column, and the room for texts outside of the outermost lines. */
    const beside = Math.max((room - this.width * nodes.length) / 2, this.width * BESIDE);
    this.left = AXIS_WIDTH + beside;
    this.outside = beside + this.width / 2;
    this._column = new Map(nodes.map((node, column) => [node, column]));
  }

  scroll(pixels) {
    this.scrolled = Math.min(Math.max(this.scrolled + pixels, 0), this.scrollMost);
  }

  /** The middle of a node's column; undefined if it has none. */
  x(node) {
    const column = this._column.get(node);
    return column === undefined
        ? undefined
        : this.left - this.scrolled + (column + 0.5) * this.width;
  }

  /** The node whose column is there; undefined if there is none. */
  nodeAt(x) {
    return this.nodes[Math.floor((x - this.left + this.scrolled) / this.width)];
  }

  isLast(node) {
    return this.nodes.at(-1) === node;
  }
}
