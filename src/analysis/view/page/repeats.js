// A client that waits for something asks the same question again and again. What it asks and gets is
// a kind of its own if the answer is the one that it got before.

function markRepeats(run) {
  const question = run.kinds.indexOf('line_read');
  const answer = run.kinds.indexOf('replied');
  if (question < 0 || answer < 0) return;
  const repeat = run.kinds.push('repeated') - 1;
  const asked = run.nodes.map(() => undefined);  // the last question, until it is answered
  const known = run.nodes.map(() => new Map());  // question -> answer
  for (let i = 0; i < run.count; ++i) {
    const node = run.node[i];
    if (run.kind[i] === question) {
      asked[node] = i;
    } else if (run.kind[i] === answer && asked[node] !== undefined) {
      const [line, text] = [run.text(asked[node]), run.text(i)];
      const breaks = run.broken && run.time[i] >= run.broken.at;  // the last one may be the wrong one
      if (known[node].get(line) === text && !breaks) run.kind[asked[node]] = run.kind[i] = repeat;
      known[node].set(line, text);
      asked[node] = undefined;
    }
  }
}
