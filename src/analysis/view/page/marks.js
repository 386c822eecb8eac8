// The marks of events, drawn around (0, 0) of a canvas.

const CIRCLE = 2 * Math.PI;

function dot(context, radius, colour, x = 0, y = 0) {
  context.fillStyle = colour;
  context.beginPath();
  context.arc(x, y, radius, 0, CIRCLE);
  context.fill();
}

function ring(context, radius, colour, inside) {
  dot(context, radius, inside);
  context.strokeStyle = colour;
  context.lineWidth = 2;
  context.stroke();
}

function cross(context, size, colour) {
  context.strokeStyle = colour;
  context.lineWidth = 3.5;
  context.lineCap = 'round';
  context.beginPath();
  context.moveTo(-size, -size);
  context.lineTo(size, size);
  context.moveTo(size, -size);
  context.lineTo(-size, size);
  context.stroke();
  context.lineCap = 'butt';
}

/** Corners as [x, y]. */
function polygon(context, corners, colour) {
  context.fillStyle = colour;
  context.beginPath();
  for (const [x, y] of corners) context.lineTo(x, y);
  context.closePath();
  context.fill();
}

function letter(context, text, colour) {
  context.fillStyle = colour;
  context.font = 'bold 10px system-ui, sans-serif';
  context.textAlign = 'center';
  context.textBaseline = 'middle';
  context.fillText(text, 0, 0.5);
}

const TRIANGLE = [[0, -8], [8, 6], [-8, 6]];
const DIAMOND = [[0, -6], [6, 0], [0, 6], [-6, 0]];

/** Radii. There may be thousands of these in a picture. */
const DOTS = {small: 1.8, dot: 3, received: 3.6, sent: 4};

/** By the mark of a kind (kinds.js): draws with the node's colour and those of the page. */
const MARKS = {
  none() {},
  sees: (context, own, colours) => ring(context, 4.5, colours.good, colours.paper),
  line: (context, own) => polygon(context, [[-9, -5], [-1, 0], [-9, 5]], own),
  answer: (context, own) => polygon(context, [[-1, -5], [-9, 0], [-1, 5]], own),
  note: (context, own) => polygon(context, [[-4, -4], [4, -4], [4, 4], [-4, 4]], own),
  warning: (context, own, colours) => polygon(context, DIAMOND, colours.warning),
  loss: (context, own, colours) => polygon(context, DIAMOND, colours.bad),
  suspects(context, own, colours) {
    polygon(context, TRIANGLE, colours.warning);
    context.translate(0, 1.5);
    letter(context, '!', colours.paper);
  },
  start(context, own, colours) {
    ring(context, 7, own, colours.paper);
    polygon(context, [[-2.5, -3.5], [3.5, 0], [-2.5, 3.5]], own);
  },
  stop(context, own, colours) {
    ring(context, 7, own, colours.paper);
    polygon(context, [[-2.5, -2.5], [2.5, -2.5], [2.5, 2.5], [-2.5, 2.5]], own);
  },
  crash(context, own, colours) {
    dot(context, 10, colours.paper);
    cross(context, 6, colours.bad);
  },
};

function drawMark(context, mark, x, y, own, colours) {
  if (DOTS[mark]) {
    dot(context, DOTS[mark], own, x, y);
    if (mark === 'sent') dot(context, 2, colours.paper, x, y);
    return;
  }
  context.save();
  context.translate(x, y);
  MARKS[mark](context, own, colours);
  context.restore();
}
