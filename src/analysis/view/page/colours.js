// The colours of the page for the canvas. They are defined in page.css, light and dark.

const NAMES = ['paper', 'text', 'muted', 'faint', 'grid', 'quiet', 'veil', 'accent', 'found',
               'good', 'warning', 'bad'];
const NODE_COLOURS = 8;

function readColours() {
  const style = getComputedStyle(document.documentElement);
  const colour = (name) => style.getPropertyValue(`--${name}`).trim();
  const nodes = Array.from({length: NODE_COLOURS}, (_, i) => colour(`node-${i}`));
  return {
    ...Object.fromEntries(NAMES.map((name) => [name, colour(name)])),
    node: (index) => nodes[index % NODE_COLOURS],
  };
}
