// Reads an application's source: its tokens, its numbers, from which tests derive arguments, and
// the names of its parameters.

import { comparisonsIn } from "./comparisons.mjs";

const CONSTANTS_MAX = 200;
const SCANNED_LENGTH_MAX = 2 ** 18; // A bound on the time of the search for constants.

const TOKEN = new RegExp(
  [
    /\s+|\/\/.*|\/\*[^]*?\*\/|^#!.*/,
    /(0[box][\da-f_]+|(?:\d[\d_]*\.?[\d_]*|\.\d[\d_]*)(?:e[-+]?\d+)?)n?/,
    /([\w$#\x80-\uffff]+|"(?:[^"\\\n]|\\[^])*"|'(?:[^'\\\n]|\\[^])*'|\*\*|\+\+|--|\.\.\.|[^])/,
  ]
    .map((part) => part.source)
    .join("|"),
  "iy",
);
const TEMPLATE_TEXT = /(?:[^`\\$]|\\[^]|\$(?!\{))*(`|\$\{)?/y;
const REGEXP_REST = /(?:[^/\\[\n]|\\.|\[(?:[^\]\\\n]|\\.)*\])*\/\w*/y;
const KEYWORD = /^(?:await|case|delete|do|else|in|instanceof|of|return|throw|typeof|void|yield)$/;

// After a dot, a word is the name of a property.
const endsOperand = (token, previous) =>
  typeof token === "number" ||
  (/^[\w$#\x80-\uffff"')\]]|^(\+\+|--)$/.test(token ?? "") &&
    (previous === "." || !KEYWORD.test(token)));

/**
 * Splits source text into tokens, each with its `offset` and its `source`. The `value` is a number
 * or the text of another token. Comments and whitespace have none.
 */
export function* tokensOf(text) {
  const braces = []; // Each open brace is true if it belongs to a template.
  let at = 0;
  const take = (pattern) => {
    pattern.lastIndex = at;
    const match = pattern.exec(text);
    if (match) at = pattern.lastIndex;
    return match;
  };
  for (let previous, isAfterOperand = false; at < text.length;) {
    const { 1: number, 2: other, index: offset } = take(TOKEN);
    let value = other;
    if (other === "{") braces.push(false);
    if (number) {
      value = Number(number.replaceAll("_", ""));
    } else if (other === "`" || (other === "}" && braces.pop())) {
      const continues = take(TEMPLATE_TEXT)[1] === "${";
      if (continues) braces.push(true);
      // A template's expressions become a list in parentheses.
      value = other === "`" ? (continues ? "(" : '""') : continues ? "," : ")";
    } else if (other === "/" && !isAfterOperand && take(REGEXP_REST)) {
      value = '""';
    }
    if (value !== undefined) [previous, isAfterOperand] = [value, endsOperand(value, previous)];
    yield { value, offset, source: text.slice(offset, at) };
  }
}

const valuesOf = (text) =>
  Array.from(tokensOf(text), ({ value }) => value).filter((value) => value !== undefined);

/** Returns the first token of each parameter of a method, which is usually its name. */
export function parameterNamesOf(method) {
  const tokens = valuesOf(Function.prototype.toString.call(method));
  const names = [];
  for (let at = tokens.indexOf("("), depth = 0; at >= 0 && at < tokens.length; at++) {
    depth += Number(/^[([{]$/.test(tokens[at])) - Number(/^[)\]}]$/.test(tokens[at]));
    if (depth === 0) break;
    if (depth === 1 && /^[(,]$/.test(tokens[at])) names.push(String(tokens[at + 1]));
  }
  return names;
}

/** Returns whether the tokens at this index begin the definition of a task, or `ovid.serve`. */
const beginsOptions = (tokens, at) =>
  tokens[at + 1] === "(" &&
  ((tokens[at] === "task" && tokens[at + 2] === "{") ||
    (tokens[at] === "serve" && ["import", "__filename"].includes(tokens[at + 2])));

/** Leaves out the options of tasks and of `ovid.serve`. */
function withoutOptions(tokens) {
  const kept = [];
  for (let at = 0; at < tokens.length; at++) {
    if (beginsOptions(tokens, at)) {
      at += 1;
      for (let depth = 1; depth > 0 && ++at < tokens.length;) {
        depth += Number(tokens[at] === "(") - Number(tokens[at] === ")");
      }
    }
    kept.push(tokens[at]);
  }
  return kept;
}

/** Returns the tokens of source text, with products folded. `named` collects its constants. */
export function foldedTokensOf(text, named) {
  const tokens = withoutOptions(valuesOf(text));
  const folded = [];
  // After a dot, only a name in capitals is taken for a constant, as in `Order.LIMIT`.
  const valueAt = (at) =>
    typeof tokens[at] === "number"
      ? tokens[at]
      : (tokens[at - 1] !== "." || /^[A-Z][A-Z\d_]*$/.test(tokens[at])) && named.get(tokens[at]);
  const hasValue = (at) => typeof valueAt(at) === "number";
  for (let at = 0; at < tokens.length; at++) {
    if (!hasValue(at)) {
      folded.push(tokens[at]);
      continue;
    }
    const isNegative = tokens[at - 1] === "-" && !endsOperand(tokens[at - 2], tokens[at - 3]);
    const before = isNegative ? at - 2 : at - 1;
    if (isNegative) folded.pop();
    while (folded.at(-1) === ".") folded.splice(-2);
    const follows = (...operators) => operators.includes(tokens[at + 1]) && hasValue(at + 2);
    const power = () => (follows("**") ? valueAt(at) ** valueAt((at += 2)) : valueAt(at));
    let value = isNegative ? -power() : power();
    // In `x / 2 * 3`, the two numbers do not belong together.
    while (!["/", "%", "**"].includes(tokens[before]) && follows("*", "/")) {
      at += 2;
      value = tokens[at - 1] === "*" ? value * power() : value / power();
    }
    const isDeclared = ["const", "static"].includes(tokens[before - 2]) && tokens[before] === "=";
    if (isDeclared && !/^[-+*/%?<>=]/.test(tokens[at + 1])) named.set(tokens[before - 1], value);
    folded.push(value + 0); // This turns -0 into 0.
  }
  return folded;
}

/**
 * Returns the sorted `constants` and the `comparisons` of the `first` functions and classes, and of
 * the texts of the modules without the `excluded` ones. If there are too many, the earlier ones
 * have priority.
 */
export function constantsOf(first, modules, excluded) {
  const sourceOf = (code) => Function.prototype.toString.call(code);
  const omitted = excluded.filter((each) => typeof each === "function").map(sourceOf);
  const strip = (text) => omitted.reduce((rest, each) => rest.replaceAll(each, " "), text);
  let room = SCANNED_LENGTH_MAX;
  const fits = (text) => text.length <= room && (room -= text.length) >= 0;
  const texts = [...first.map(sourceOf).filter(fits), ...modules.filter(fits).map(strip)];
  const named = new Map();
  // A module comes before those that it imports, whose constants it may use.
  const lists = texts.reverse().map((text) => foldedTokensOf(text, named));
  const numbers = new Set([...lists].reverse().flat().filter(Number.isFinite));
  // Other modules, such as the client of a real service, only lend their constants.
  const classes = first.map(sourceOf);
  const scanned = texts.map((text, index) => ({
    tokens: lists[index],
    counts: classes.some((each) => text.includes(each)),
  }));
  return {
    constants: [...numbers].slice(0, CONSTANTS_MAX).sort((a, b) => a - b),
    comparisons: comparisonsIn(scanned),
  };
}
