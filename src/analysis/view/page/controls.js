// Mouse, touch and keyboard.

const NEAR = 14;  // pixels from a mark

class Controls {
  constructor(page) {
    this._page = page;
    this._model = page.model;
    this._listenToPicture(find('picture'));
    this._listenToOverview(find('overview'));
    this._listenToButtons();
    document.addEventListener('keydown', (event) => this._press(event));
    this._listenToTheme();
  }

  /** As the system wants it, until the button is used; light on paper. */
  _listenToTheme() {
    const system = matchMedia('(prefers-color-scheme: dark)');
    const follow = () => this._setTheme(system.matches ? 'dark' : 'light');
    system.addEventListener('change', follow);
    follow();
    let onScreen;
    window.addEventListener('beforeprint', () => {
      onScreen = document.documentElement.dataset.theme;
      this._setTheme('light');
    });
    window.addEventListener('afterprint', () => this._setTheme(onScreen));
  }

  _setTheme(theme) {
    const {dataset} = document.documentElement;
    if (dataset.theme === theme) return;
    dataset.theme = theme;
    this._page.recolour();
    this._page.draw();
  }

  _listenToPicture(canvas) {
    canvas.addEventListener('pointerdown', (event) => {
      canvas.setPointerCapture(event.pointerId);
      this._drag = {y: event.offsetY, x: event.offsetX, moved: false};
    });
    canvas.addEventListener('pointermove', (event) => this._move(event));
    canvas.addEventListener('pointerup', (event) => {
      if (this._drag && !this._drag.moved) this._page.choose(this._near(event)?.event);
      this._drag = undefined;
    });
    canvas.addEventListener('pointerleave', () => {
      find('tip').hidden = true;
    });
    canvas.addEventListener('wheel', (event) => this._wheel(event), {passive: false});
    canvas.addEventListener('dblclick', (event) => this._zoom(0.4, event.offsetY));
  }

  _listenToOverview(canvas) {
    const move = (event) => {
      if (event.buttons !== 1) return;
      this._page.overview.moveTo(event.offsetY);
      this._page.redraw();
    };
    canvas.addEventListener('pointerdown', (event) => {
      canvas.setPointerCapture(event.pointerId);
      move(event);
    });
    canvas.addEventListener('pointermove', move);
  }

  _listenToButtons() {
    const page = this._page;
    find('search').oninput = ({target}) => page.find(target.value);
    find('search').onkeydown = (event) => {
      if (event.key === 'Enter') page.findNext(event.shiftKey);
    };
    find('scale').onclick = () => this._rescale();
    find('theme').onclick = () => this._retheme();
    find('closer').onclick = () => this._zoom(0.5);
    find('farther').onclick = () => this._zoom(2);
    find('everything').onclick = () => this._zoom(Infinity);
    find('help').onclick = () => find('keys').showModal();
    this._nameScale();
  }

  _rescale() {
    this._page.rescale(!this._model.view.scale.spread);
    this._nameScale();
  }

  _nameScale() {
    const {spread} = this._model.view.scale;
    find('scale').textContent = spread ? 'Time: compressed' : 'Time: linear';
  }

  _retheme() {
    this._setTheme(document.documentElement.dataset.theme === 'dark' ? 'light' : 'dark');
  }

  _zoom(factor, y) {
    this._model.view.zoom(factor, y);
    this._page.redraw();
  }

  _scroll(down, right = 0) {
    this._model.view.scroll(down);
    this._model.columns.scroll(right);
    this._page.redraw();
  }

  _wheel(event) {
    event.preventDefault();
    if (event.ctrlKey || event.metaKey || event.altKey)
      this._zoom(Math.exp(event.deltaY * 0.002), event.offsetY);
    else if (event.shiftKey) this._scroll(0, event.deltaY);
    else this._scroll(event.deltaY, event.deltaX);
  }

  _move(event) {
    const drag = this._drag;
    this._model.cursor = event.offsetY / this._model.view.height;
    if (drag && (drag.moved || Math.hypot(event.offsetX - drag.x, event.offsetY - drag.y) > 4)) {
      this._scroll(drag.y - event.offsetY, drag.x - event.offsetX);
      this._drag = {y: event.offsetY, x: event.offsetX, moved: true};
    }
    this._showTip(event);
    this._page.redraw();
  }

  /** The nearest mark; undefined if none is near. */
  _near({offsetX, offsetY}) {
    let nearest;
    let least = NEAR;
    for (const spot of this._page.picture.spots) {
      const distance = Math.hypot(spot.x - offsetX, spot.y - offsetY);
      if (distance < least) [nearest, least] = [spot, distance];
    }
    return nearest;
  }

  _showTip(event) {
    const tip = find('tip');
    const text = this._tip(event);
    tip.hidden = !text;
    if (!text) return;
    tip.textContent = text;
    const {clientWidth, clientHeight} = find('diagram');
    const [x, y] = [event.offsetX + 16, find('picture').offsetTop + event.offsetY + 16];
    tip.style.left = `${Math.min(x, clientWidth - tip.offsetWidth - 8)}px`;
    tip.style.top = `${Math.min(y, clientHeight - tip.offsetHeight - 8)}px`;
  }

  /** What is under the mouse: an event, or how many there are; nothing: undefined. */
  _tip(event) {
    const {run, columns, filter} = this._model;
    const spot = this._near(event);
    if (spot) {
      const name = run.nodes[run.node[spot.event]].id;
      const {title} = filter.kinds[run.kind[spot.event]];
      const texts = [title, run.text(spot.event), ...run.contents(spot.event)];
      return `${run.noun} ${name}, ${moment(run.time[spot.event])}\n${texts.join('\n')}`;
    }
    const {density} = this._page.picture;
    const node = columns.nodeAt(event.offsetX);
    if (!density || node === undefined) return undefined;
    const [sent, others] = density.at(node, event.offsetY);
    if (sent + others === 0) return undefined;
    return `${run.noun} ${run.nodes[node].id}\n${sent} sent, ${others} received or other\n` +
        'Zoom in for single events';
  }

  _press(event) {
    const typing = event.target.matches('input[type=search]');
    if (event.key === 'Escape') {
      event.target.blur();
      this._page.choose(undefined);
    }
    if (typing || event.ctrlKey || event.metaKey || event.altKey) return;
    const act = this._keys()[event.key];
    if (!act) return;
    event.preventDefault();
    act();
  }

  _keys() {
    const page = this._page;
    const {height} = this._model.view;
    return {
      'ArrowDown': () => this._scroll(60),
      'ArrowUp': () => this._scroll(-60),
      'ArrowRight': () => this._scroll(0, 60),
      'ArrowLeft': () => this._scroll(0, -60),
      'PageDown': () => this._scroll(height * 0.9),
      'PageUp': () => this._scroll(-height * 0.9),
      'Home': () => this._scroll(-Infinity),
      'End': () => this._scroll(Infinity),
      '+': () => this._zoom(0.5),
      '-': () => this._zoom(2),
      '0': () => this._zoom(Infinity),
      '/': () => find('search').focus(),
      'n': () => page.findNext(false),
      'N': () => page.findNext(true),
      's': () => this._rescale(),
      'd': () => this._retheme(),
      '?': () => find('keys').showModal(),
    };
  }
}
