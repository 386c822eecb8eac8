// Finds events by their texts, in small or capital letters.

class Search {
  constructor(run) {
    this._run = run;
    this._patterns = run.patterns.map((pattern) => pattern.toLowerCase());
    this.clear();
  }

  clear() {
    this.words = '';
    /** Found events, ascending. */
    this.found = [];
  }

  find(words) {
    this.clear();
    this.words = words.trim().toLowerCase();
    if (!this.words) return;
    const run = this._run;
    const form = this._form();
    const places = this._patterns.map((pattern) => this._places(pattern, form));
    for (let i = 0; i < run.count; ++i) {
      const here = places[run.pattern[i]];
      if (here.length && here.some((conditions) => this._fits(i, conditions))) this.found.push(i);
    }
  }

  _fits(event, conditions) {
    for (const {gap, test} of conditions)
      if (!test(this._run.numberIn(event, gap))) return false;
    return true;
  }

  /** Finds the words in a pattern: each of their numbers may stand in a gap. */
  _form() {
    const literal = this.words.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&');
    const open = literal.replace(/[0-9]+/g, (number) => `(${number}|${Run.GAP})`);
    return new RegExp(`(?=${open})`, 'g');  // looks ahead, to find places that overlap
  }

  /** Where the words may stand in a pattern: for each place, what must be in its gaps. */
  _places(pattern, form) {
    const numbers = this.words.match(/[0-9]+/g) ?? [];
    return [...pattern.matchAll(form)].map((place) => {
      let gap = pattern.slice(0, place.index).split(Run.GAP).length - 1;
      return numbers.flatMap((number, i) =>
        place[i + 1] === Run.GAP ? [{gap: gap++, test: this._test(number, i, numbers)}] : []);
    });
  }

  /** The first and the last characters of the words may be part of a longer number. */
  _test(number, i, numbers) {
    const open = i === 0 && this.words.startsWith(number);
    const cut = i === numbers.length - 1 && this.words.endsWith(number);
    if (open && cut) return (value) => String(value).includes(number);
    if (open) return (value) => String(value).endsWith(number);
    if (cut) return (value) => String(value).startsWith(number);
    return (value) => String(value) === number;
  }

  /** The next found event after (or, backwards, before) this one; around the end if need be. */
  next(event, backwards = false) {
    if (!this.found.length) return undefined;
    const at = firstAtLeast(this.found, backwards ? event : event + 1) - (backwards ? 1 : 0);
    return this.found[(at + this.found.length) % this.found.length];
  }
}
