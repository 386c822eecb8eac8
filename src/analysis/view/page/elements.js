// Makes elements of the page.

/** An element with properties (`on...` are listeners) and children: elements or texts. */
function make(tag, properties = {}, ...children) {
  const element = Object.assign(document.createElement(tag), properties);
  element.append(...children);
  return element;
}

function find(id) {
  return document.getElementById(id);
}

/** A small canvas with the mark of a kind, as in the picture. */
function markImage(mark, own, colours) {
  const size = 22;
  const ratio = 2;  // sharp on any screen
  const canvas = make('canvas', {width: size * ratio, height: size * ratio, className: 'mark'});
  const context = canvas.getContext('2d');
  context.scale(ratio, ratio);
  drawMark(context, mark, size / 2 + (mark === 'line' || mark === 'answer' ? 4 : 0), size / 2, own,
           colours);
  return canvas;
}
