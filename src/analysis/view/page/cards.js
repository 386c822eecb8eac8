// The heads of the columns: each node's name, and its latest state at the cursor.

const CARD_STATE_LEAST = 96;  // narrower columns show the number alone
const NAMED_MAX = 5;          // peers

class Cards {
  constructor(model) {
    this._model = model;
  }

  /** The state after this event. */
  show(event) {
    const {columns, states} = this._model;
    const cards = columns.nodes.map((node) => this._card(node, states.at(event, node)));
    find('nodes').replaceChildren(...cards);
  }

  /** In short if the list would be long. */
  _sees(peers) {
    const {nodes} = this._model.run;
    if (!peers.length) return 'no peers';
    const list = (some) => some.map((node) => nodes[node].id).join(', ');
    if (peers.length <= NAMED_MAX) return `connected to ${list(peers)}`;
    if (peers.length === nodes.length - 1) return 'all peers up';
    return `peers: ${peers.length} of ${nodes.length - 1}`;
  }

  _card(node, state) {
    const {run, columns, colours} = this._model;
    const {id} = run.nodes[node];
    const narrow = columns.width < CARD_STATE_LEAST;
    const card = make('div', {className: `card ${state.life}`, title: `${run.noun} ${id}`},
                      make('b', {}, narrow ? `${id}` : `${run.noun} ${id}`));
    const part = (pixels) => `${pixels / columns.pictureWidth * 100}%`;  // right on paper, too
    card.style.left = part(columns.x(node) - columns.width / 2);
    card.style.width = part(columns.width);
    card.style.setProperty('--own', colours.node(node));
    if (narrow) return card;
    card.append(
      make('span', {className: 'life'}, state.life),
      make('span', {}, state.life === 'running' ? this._sees(state.sees) : ''),
      make('span', {className: 'notes'}, state.notes.map((each) => each.join('=')).join(' ')));
    return card;
  }
}
