// A run as the page holds it: its events in the order in which they are drawn, as columns. How the
// columns are stored: src/analysis/view/page_data.hpp.

/** Reads numbers and texts from bytes, one after the other. */
class ByteReader {
  constructor(bytes) {
    this.bytes = bytes;
    this.at = 0;
  }

  number() {
    return this.numbers(new Float64Array(1))[0];
  }

  /**
   * Fills an array, and returns it. A number has seven bits a byte, the lowest first; the highest bit
   * says that more follow.
   */
  numbers(numbers) {
    const {bytes} = this;
    let {at} = this;
    for (let i = 0; i < numbers.length; ++i) {
      let byte = bytes[at++];
      let value = byte & 127;
      for (let scale = 128; byte > 127; scale *= 128) {
        byte = bytes[at++];
        value += (byte & 127) * scale;
      }
      numbers[i] = value;
    }
    this.at = at;
    return numbers;
  }

  text() {
    const size = this.number();
    this.at += size;
    return new TextDecoder().decode(this.bytes.subarray(this.at - size, this.at));
  }
}

/** The sum of the counts before each index, and of all of them at the end. */
function sumsBefore(counts) {
  const sums = new Uint32Array(counts.length + 1);
  for (let i = 0; i < counts.length; ++i) sums[i + 1] = sums[i] + counts[i];
  return sums;
}

/** The first index in from..to-1 whose value is at least `value`; `to` if there is none. */
function firstAtLeast(ascending, value, from = 0, to = ascending.length) {
  while (from < to) {
    const middle = (from + to) >>> 1;
    if (ascending[middle] < value) from = middle + 1;
    else to = middle;
  }
  return from;
}

class Run {
  constructor(bytes) {
    const reader = new ByteReader(bytes);
    Object.assign(this, JSON.parse(reader.text()));  // the head
    // The boxes of a service have names as their ids.
    const named = this.nodes.some(({id}) => typeof id === 'string');
    [this.noun, this.nouns] = named ? ['Box', 'Boxes'] : ['Node', 'Nodes'];
    const count = reader.number();
    this.count = count;
    /** Nanoseconds since the first event. */
    this.time = reader.numbers(new Float64Array(count));
    for (let i = 1; i < count; ++i) this.time[i] += this.time[i - 1];
    this.node = reader.numbers(new Uint16Array(count));  // indexes of nodes, as are peers
    this.kind = reader.numbers(new Uint8Array(count));
    this.peer = reader.numbers(new Uint16Array(count));  // one more than the index; 0: none
    this.first = reader.numbers(new Float64Array(count));  // record; 0: not about records
    this.records = reader.numbers(new Uint32Array(count));
    this._readTexts(reader);
    this._readCauses(reader);
  }

  /** From the first event to the last. */
  get lasting() {
    return this.count ? this.time[this.count - 1] - this.time[0] : 0;
  }

  /** The index of the first event that is not earlier; the number of events if there is none. */
  at(time) {
    return firstAtLeast(this.time, time);
  }

  /** Texts that differ in their numbers only are one pattern, with a gap for each number. */
  _readTexts(reader) {
    this.patterns = reader.text().split('\n');
    this.pattern = reader.numbers(new Uint32Array(this.count));
    this._pieces = this.patterns.map((pattern) => pattern.split(Run.GAP));
    const gaps = Uint32Array.from(this._pieces, (pieces) => pieces.length - 1);
    /** Where the numbers of each event's text begin. */
    this._number = new Uint32Array(this.count + 1);
    for (let i = 0; i < this.count; ++i)
      this._number[i + 1] = this._number[i] + gaps[this.pattern[i]];
    this._numbers = reader.numbers(new Uint32Array(this._number[this.count]));
  }

  /** The numbers in the gaps of an event's text. */
  numberIn(event, gap) {
    return this._numbers[this._number[event] + gap];
  }

  text(event) {
    const pieces = this._pieces[this.pattern[event]];
    let text = pieces[0];
    let number = this._number[event];
    for (let i = 1; i < pieces.length; ++i) text += this._numbers[number++] + pieces[i];
    return text;
  }

  /** An event's causes have smaller indexes; stored is by how much. */
  _readCauses(reader) {
    const counts = reader.numbers(new Uint32Array(this.count));
    this.causeLost = new Uint8Array(this.count);
    this._causes = new Uint32Array(this.count + 1);
    for (let i = 0; i < this.count; ++i) {
      this.causeLost[i] = counts[i] & 1;
      this._causes[i + 1] = this._causes[i] + (counts[i] >>> 1);
    }
    this._cause = reader.numbers(new Uint32Array(this._causes[this.count]));
    for (let i = 0, at = 0; i < this.count; ++i)
      for (; at < this._causes[i + 1]; ++at) this._cause[at] = i - this._cause[at];
  }

  /** Those of the events event..end-1. */
  causes(event, end = event + 1) {
    return this._cause.subarray(this._causes[event], this._causes[end]);
  }

  effects(event) {
    if (!this._effects) this._findEffects();
    return this._effect.subarray(this._effects[event], this._effects[event + 1]);
  }

  /** The beginnings of the records that an event is about, as far as they are known. */
  contents(event) {
    const texts = this.kinds.indexOf('text_of_record');
    return [...this.effects(event)].filter((i) => this.kind[i] === texts)
        .slice(0, Run.CONTENTS_MAX).map((i) => this.text(i));
  }

  _findEffects() {
    const counts = new Uint32Array(this.count);
    for (const cause of this._cause) ++counts[cause];
    this._effects = sumsBefore(counts);
    this._effect = new Uint32Array(this._cause.length);
    const next = this._effects.slice();
    for (let i = 0, at = 0; i < this.count; ++i)
      for (; at < this._causes[i + 1]; ++at) this._effect[next[this._cause[at]]++] = i;
  }
}
Run.GAP = '\x01';
Run.CONTENTS_MAX = 5;

/** The run that is in this page. */
async function readRun(base64) {
  const stored = await fetch('data:application/octet-stream;base64,' + base64);
  const bytes = stored.body.pipeThrough(new DecompressionStream('deflate-raw'));
  return new Run(new Uint8Array(await new Response(bytes).arrayBuffer()));
}
