// The filter's check boxes: nodes, and kinds of events by group.

class Choices {
  /** `changed` is called after each change. */
  constructor(model, changed) {
    this._model = model;
    this._changed = changed;
  }

  draw() {
    const {run, filter, colours} = this._model;
    const nodes = run.nodes.map(({id}, i) => {
      const box = this._box(`${id}`, filter.nodeShown, [i]);
      box.style.color = colours.node(i);
      return box;
    });
    const groups = Object.entries(GROUPS).map(([group, title]) => this._group(group, title));
    find('choices').replaceChildren(
      make('h3', {}, run.nouns), make('div', {className: 'row'}, ...nodes),
      make('h3', {}, 'Events'), ...groups);
  }

  /** The kinds of a group that occur; nothing if there are none. */
  _group(group, title) {
    const {filter} = this._model;
    const kinds = filter.kinds.map((_, i) => i)
        .filter((i) => filter.kinds[i].group === group && filter.counts[i] > 0);
    if (!kinds.length) return '';
    const name = (i) => `${filter.kinds[i].title} (${filter.counts[i].toLocaleString('en')})`;
    const each = kinds.map((i) => this._box(name(i), filter.kindShown, [i]));
    return make('details', {}, make('summary', {}, this._box(title, filter.kindShown, kinds)),
                ...each);
  }

  /** A box that switches the entries `indexes` of `shown` together. */
  _box(title, shown, indexes) {
    const on = indexes.filter((i) => shown[i]).length;
    const box = make('input', {
      type: 'checkbox',
      checked: on > 0,
      indeterminate: on > 0 && on < indexes.length,
      onchange: () => {
        for (const i of indexes) shown[i] = box.checked;
        this._changed();
      },
    });
    return make('label', {}, box, title);
  }
}
