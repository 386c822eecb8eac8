// The whole run on a narrow strip, with what is in view framed. A press or a drag moves the view.

class Overview {
  constructor(canvas, model) {
    this._canvas = canvas;
    this._model = model;
    this._image = document.createElement('canvas');
  }

  /** To be called when the strip's size, the scale, the filter or the colours have changed. */
  prepare(width, height) {
    const {run, view, filter, colours, pixelRatio} = this._model;
    const whole = new Viewport(view.scale, height);
    this._whole = whole;
    for (const canvas of [this._canvas, this._image]) {
      canvas.width = width * pixelRatio;
      canvas.height = height * pixelRatio;
    }
    const context = this._image.getContext('2d');
    context.scale(pixelRatio, pixelRatio);
    const density = new Density(run, filter, whole, 0, run.count);
    const apart = width / (filter.columns.length + 1);
    filter.columns.forEach((node, column) =>
      density.draw(context, node, apart * (column + 1), apart * 0.45, colours.node(node)));
    for (const event of filter.alone) {
      const {mark} = filter.kinds[run.kind[event]];
      if (mark === 'start' || mark === 'stop') continue;
      context.fillStyle = mark === 'suspects' ? colours.warning : colours.bad;
      context.fillRect(0, whole.y(view.scale.place[event]) - 1, width, 2);
    }
    this._drawBroken(context, width);
  }

  _drawBroken(context, width) {
    const {run, view, colours} = this._model;
    if (!run.broken) return;
    context.fillStyle = colours.bad;
    context.fillRect(0, this._whole.y(view.scale.placeOf(run.broken.at)) - 2, width, 4);
  }

  draw() {
    const {view, colours, pixelRatio} = this._model;
    const context = this._canvas.getContext('2d');
    const [width, height] = [this._canvas.width / pixelRatio, this._canvas.height / pixelRatio];
    context.setTransform(1, 0, 0, 1, 0, 0);
    context.clearRect(0, 0, this._canvas.width, this._canvas.height);
    context.drawImage(this._image, 0, 0);
    context.scale(pixelRatio, pixelRatio);
    const top = this._whole.y(view.top);
    const bottom = Math.max(this._whole.y(view.top + view.span), top + 4);
    context.fillStyle = colours.veil;
    context.fillRect(0, 0, width, top);
    context.fillRect(0, bottom, width, height - bottom);
    context.strokeStyle = colours.accent;
    context.lineWidth = 2;
    context.strokeRect(1, top + 1, width - 2, bottom - top - 2);
  }

  /** Centres the view at a height of the strip. */
  moveTo(y) {
    const {view} = this._model;
    const middle = this._whole.placeAt(y);
    view.show(middle - view.span / 2, middle + view.span / 2);
  }
}
