// Finds the values that get past the comparisons in an application's source, for its tests.

const COMPARISONS_MAX = 200;
const STRING = /^["'][^\\\p{Cc}]{0,100}["']$/u;
const NAME = /^#?[A-Za-z_$][\w$]*$/;
const OPERATOR = /^(?:[=!]==?|[<>]=?)$/;
const NO_VALUE = [];

const beyond = (number) => (number >= 0 ? Math.floor(number) + 1 : Math.ceil(number) - 1);

/** Reads the tokens of one text. `declared` has the strings and the collections by their names. */
class Scan {
  #tokens;
  #declared;

  constructor(tokens, declared) {
    [this.#tokens, this.#declared] = [tokens, declared];
  }

  #valueAt(at) {
    const token = this.#tokens[at];
    if (typeof token === "number") return token;
    if (STRING.test(token)) return token.slice(1, -1);
    if (this.#tokens[at - 1] === ".") return undefined;
    return this.#declared.get(token);
  }

  /** Returns the items of the array, or the keys of the object, that begins here, and its end. */
  #literalAt(first) {
    const tokens = this.#tokens;
    const items = [];
    let at = first;
    for (let depth = 0; at < tokens.length; at++) {
      depth += Number(/^[([{]$/.test(tokens[at])) - Number(/^[)\]}]$/.test(tokens[at]));
      if (depth === 0) break;
      if (depth > 1 || (at > first && tokens[at] !== ",")) continue;
      const isKey = tokens[first] === "{" && NAME.test(tokens[at + 1]);
      items.push(isKey ? tokens[at + 1] : this.#valueAt(at + 1));
    }
    return [items, at];
  }

  /** Returns the last name in the path that ends here, as in `order.plan.trim()`. */
  #nameUpTo(at) {
    const tokens = this.#tokens;
    if (tokens[at] === ")" && tokens[at - 1] === "(") return this.#nameUpTo(at - 4);
    return NAME.test(tokens[at]) ? tokens[at] : "";
  }

  #nameFrom(first) {
    let at = first;
    while (this.#tokens[at + 1] === "." && this.#tokens[at + 3] !== "(") at += 2;
    return this.#nameUpTo(at);
  }

  /** Returns the signs next to a token, on the side that `step` says. */
  #operatorBeside(at, step) {
    const signs = [];
    for (let next = at + step; /^[=!<>]$/.test(this.#tokens[next]); next += step) {
      signs[step > 0 ? "push" : "unshift"](this.#tokens[next]);
    }
    return OPERATOR.test(signs.join("")) ? signs.join("") : "";
  }

  /** Returns the name that the value or the collection from `first` to `last` is compared with. */
  #testOf(first, last, subject) {
    const tokens = this.#tokens;
    const [before, after] = [this.#operatorBeside(first, -1), this.#operatorBeside(last, 1)];
    const isOrder = /[<>]/.test(before || after);
    if (before) return { name: this.#nameUpTo(first - before.length - 1), isOrder };
    if (after) return { name: this.#nameFrom(last + after.length + 1), isOrder };
    if (tokens[first - 1] === "case") return { name: subject };
    if (tokens[first - 1] === "in") return { name: this.#nameUpTo(first - 2) };
    if (tokens[last + 1] === "[") return { name: this.#nameFrom(last + 2) };
    if (/^(includes|has|get)$/.test(tokens[last + 2])) return { name: this.#nameFrom(last + 4) };
    if (tokens[first - 2] === "hasOwn") return { name: this.#nameFrom(last + 2) };
    if (/^(starts|ends)With$/.test(tokens[first - 2])) return { name: this.#nameUpTo(first - 4) };
    return undefined;
  }

  /** Calls `compare` for each comparison, and `assign` for each other string. */
  run(compare, assign) {
    const tokens = this.#tokens;
    let subject = "";
    for (let at = 0; at < tokens.length; at++) {
      if (tokens[at] === "switch") subject = this.#nameFrom(at + 2);
      if (tokens[at] === "const" && tokens[at + 2] === "=") {
        const first = tokens[at + 3] === "new" ? at + 6 : at + 3;
        const isLiteral = /^[[{]$/.test(tokens[first]) && /^[A-Z]/.test(tokens[at + 1]);
        const [value, last] = isLiteral ? this.#literalAt(first) : [this.#valueAt(first), first];
        if (isLiteral || (typeof value === "string" && tokens[last + 1] === ";")) {
          this.#declared.set(tokens[at + 1], value);
          at = last;
          continue;
        }
      }
      const isArray = tokens[at] === "[" && /^[(!&|=]$/.test(tokens[at - 1]);
      const [value, last] = isArray ? this.#literalAt(at) : [this.#valueAt(at), at];
      const test = value !== undefined && this.#testOf(at, last, subject);
      if (!test && typeof value === "string") assign(value);
      if (!test) continue;
      at = last;
      for (const each of /^(length|size)$/.test(test.name) ? NO_VALUE : [value].flat()) {
        if (typeof each === "string" || Number.isSafeInteger(Math.round(each))) {
          compare(test.name, test.isOrder && typeof each === "number" ? beyond(each) : each);
        }
      }
    }
  }
}

/**
 * Returns the `comparisons` of the worker protocol. Each text has its `tokens`, and says whether
 * its comparisons count. It comes after the texts whose constants it uses.
 */
export function comparisonsIn(texts) {
  const [found, assigned, declared] = [new Map(), new Set(), new Map()];
  const compare = (name, value) => found.set(`${name} ${typeof value} ${value}`, { name, value });
  for (const { tokens, counts } of texts) {
    new Scan(tokens, declared).run(counts ? compare : () => {}, (text) => assigned.add(text));
  }
  return [...found.values()]
    .slice(-COMPARISONS_MAX)
    .map((each) => ({ ...each, assigned: assigned.has(each.value) }));
}
