// Follows a value through the source of functions, to decide whether it is only logged. This taint
// analysis is approximate. It only confirms or refutes what the name of a logger suggests.

import { tokensOf } from "./constants.mjs";

const LOGGING_WORDS =
  /^(log|logger|logging|console|pino|winston|bunyan|print|debug|trace|stdout|stderr)$/i;
const EFFECT = /\.(push|unshift|splice|add|set)$|^this\.(send|call)\(/;
const LITERAL = /^(?:["'/}][^]|`)/; // A string, a regular expression or a piece of a template.
const CONTROL = /(?:if|while|for|for await|switch|catch)\s*(?=\()/y;
const LABEL = /(?:\s|;|(?:try|catch(?=\s*\{)|finally|do|else)\b|(?:case\b[^:]*|default):)*/y;
const STATEMENT_END = /;|\n(?<=(?:[\w$)\]}"]|\+\+|--)\s*)(?!\s*[-+*/.?:&|])/y;
const STATEMENT_START = /(?<=(?:^|[;{})\n]|=>|\belse)\s*(?:await\s+)?)/y;
const ASSIGNMENT =
  /^(?:(?:const|let|var)\s+)?([\w$#.]+(?:\[.*?\][\w$#.]*)*|[[{].*?[\]}])(?::[^=]+)?\s*(?:[-+*/%|&?]*=(?![=>])|of\b|\+\+|--)\s*([^]*)/;
const PATH = /^([\w$]+)[\w$#.[\]" ]*$/;
const VARIABLE = /(?<![\w$#]|[^.]\.)[A-Za-z_$][\w$]*(?![\w$:])/g;
const DEPTH_MAX = 4;

export const isLoggingName = (name) =>
  name.split(/[^A-Za-z]+|(?<=[a-z])(?=[A-Z])/).some((word) => LOGGING_WORDS.test(word));
const isLoggingCall = ({ callee }) => isLoggingName(callee) && !EFFECT.test(callee);
const matchAt = (pattern, text, lastIndex) => Object.assign(pattern, { lastIndex }).exec(text);

/** The source of a file. Its `code` has the same offsets, but blanks for comments and strings. */
export class Script {
  code = "";
  comments = [];
  partners = new Map(); // The offset of each bracket's partner, by its own.

  constructor(text) {
    const blank = (part) => part.replace(/[^\n]/g, " ");
    for (const { value, offset, source } of tokensOf(text)) {
      if (source.startsWith("//")) this.comments.push({ text: source, offset });
      if (value === undefined) this.code += blank(source);
      else if (!LITERAL.test(source)) this.code += source;
      else {
        // The braces around the expressions of a template remain.
        const end = value === "(" || value === "," ? "{" : "";
        const inside = source.slice(1, source.length - end.length);
        this.code += (source[0] === "}" ? "}" : '"') + blank(inside) + end;
      }
    }
    const open = [];
    for (const { 0: bracket, index } of this.code.matchAll(/[()[\]{}]/g)) {
      if ("([{".includes(bracket)) open.push(index);
      else if (open.length > 0) this.partners.set(open.at(-1), index).set(index, open.pop());
    }
    this.lineStarts = [0, ...Array.from(text.matchAll(/\n/g), ({ index }) => index + 1)];
  }

  /** Returns the offset after a character, or after the brackets that it opens. */
  after(offset) {
    return Math.max(offset, this.partners.get(offset) ?? 0) + 1;
  }

  /** Returns the offset of the parenthesis of the call at a position of a stack trace. */
  callOffset(line, column) {
    return this.code.indexOf("(", (this.lineStarts[line - 1] ?? Infinity) + column - 1);
  }

  /** Describes a call or a list of parameters. Each argument has a `start`, an `end` and a `text`. */
  callAt(open) {
    let start = open;
    for (let link = open; link !== undefined;) {
      start = link - matchAt(/(?<=((?:[\w$#]|\s*\??\.)*))/y, this.code, link)[1].length;
      link =
        start < link && this.code[start - 1] === ")" ? this.partners.get(start - 1) : undefined;
    }
    const [args, close] = [[], this.partners.get(open)];
    for (let from = open + 1, end = from; end <= close; end = this.after(end)) {
      if (end < close && this.code[end] !== ",") continue;
      args.push({ start: from, end, text: this.code.slice(from, end).trim() });
      from = end + 1;
    }
    return { start, open, args, callee: this.code.slice(start, open).replace(/\s/g, "") };
  }

  /** Returns the offsets of such brackets around an offset, innermost first. */
  #around(offset, bracket) {
    return [...this.partners]
      .filter(([open, close]) => open <= offset && offset < close && this.code[open] === bracket)
      .map(([open]) => open);
  }

  isInLoggingStatement(offset) {
    return this.#around(offset, "(")
      .map((open) => this.callAt(open))
      .some((call) => isLoggingCall(call) && matchAt(STATEMENT_START, this.code, call.start));
  }

  /** Describes the function whose body begins with this brace, if there is one. */
  #functionAt(body) {
    const [, tail, only] =
      matchAt(/(?<=(\)(?::[^(){};=]+)?\s*(?:=>\s*)?)|([\w$]+)\s*=>\s*)/y, this.code, body) ?? [];
    if (!tail) return only && { body, parameters: [[only]] };
    const open = this.partners.get(body - tail.length) ?? 0;
    const [, name] = matchAt(/(?<=([\w$#]*)\s*(?:=\s*(?:async\s*)?)?)/y, this.code, open);
    if (matchAt(CONTROL, `${name}(`, 0) || name === "await") return undefined;
    const parameters = this.callAt(open).args.map(({ text }) => text.match(/[\w$]+/g) ?? []);
    return { body, name, parameters };
  }

  functionAround(offset) {
    return this.#around(offset, "{")
      .map((body) => this.#functionAt(body))
      .find(Boolean);
  }

  functionNamed(name) {
    this.functions ??= Array.from(this.code.matchAll(/\{/g), ({ index }) =>
      this.#functionAt(index),
    );
    return name ? this.functions.find((each) => each?.name === name) : undefined;
  }
}

/** Follows the value through one function. It arises in the call at `origin`, which ran `inner`. */
class Flow {
  hasEffect = false; // The value has reached an await or an exception.
  returns = false;
  changed = new Set(); // These variables refer to objects that hold the value.
  isConditional = false; // The value decides whether the current statement runs.
  tainted = new Set();
  depth = 0;
  #owners = new Map(); // After `item = this.items[0]`, `this` owns `item`.

  constructor(script, { body, parameters }, settings) {
    Object.assign(this, { script, parameters }, settings);
    this.#statement(body, script.after(body));
  }

  /** Returns the offset after the statement. */
  #statement(from, limit) {
    const { script } = this;
    const start = from + matchAt(LABEL, script.code, from)[0].length;
    if (start >= limit) return limit;
    const [keyword] = matchAt(CONTROL, script.code, start) ?? [];
    if (keyword) return this.#branch(start + keyword.length, limit);
    let end = script.after(start);
    if (script.code[start] === "{") {
      for (let at = start + 1; at < end - 1;) at = this.#statement(at, end - 1);
      return end;
    }
    while (end < limit && !matchAt(STATEMENT_END, script.code, end)) end = script.after(end);
    this.#simple(start, end);
    return end;
  }

  #branch(open, limit) {
    const { script, isConditional } = this;
    this.isConditional = this.#simple(open + 1, script.after(open) - 1);
    let end = this.#statement(script.after(open), limit);
    if (matchAt(/[;\s]*else\b/y, script.code, end)) end = this.#statement(end, limit);
    if (!/\breturn\b/.test(script.code.slice(open, end))) this.isConditional = isConditional;
    return end;
  }

  #simple(start, end) {
    const text = this.script.code.slice(start, end).trim();
    const isTainted = this.#expression({ start, end }) || this.isConditional;
    const [, target = "", value] = ASSIGNMENT.exec(text) ?? [];
    if (!isTainted) {
      if (target && PATH.test(value)) this.#owners.set(target, this.#root(value));
      return false;
    }
    if (/^[\w$]+[.[]/.test(target)) this.#change(target);
    else for (const name of target.match(VARIABLE) ?? []) this.tainted.add(name);
    this.returns ||= /^return\b/.test(text);
    this.hasEffect ||= /^(throw|assert)\b/.test(text);
    return true;
  }

  /** Returns whether the expression depends on the value. */
  #expression({ start, end }) {
    const { script } = this;
    let [isTainted, rest] = [false, ""];
    for (let at = start; at < end; at = script.code[at] === "(" ? script.after(at) : at + 1) {
      rest += script.code[at];
      if (script.code[at] === "(" && this.#call(script.callAt(at))) isTainted = true;
    }
    return isTainted || (rest.match(VARIABLE) ?? []).some((name) => this.tainted.has(name));
  }

  #call(call) {
    const { script, isConditional, depth } = this;
    const taints = call.args.map((each) => this.#expression(each));
    const isOrigin = call.open === this.origin;
    if (!isOrigin && !isConditional && !taints.includes(true)) return false;
    if (isOrigin && this.inner) return this.#apply(this.inner, call);
    if (call.callee === "this.log") return true; // Another class of the file may have such a method.
    const source = depth < DEPTH_MAX && script.functionNamed(call.callee.replace(/^this\./, ""));
    if (source && !isOrigin) {
      const tainted = new Set(source.parameters.filter((_, index) => taints[index]).flat());
      const settings = { tainted, isConditional, depth: depth + 1 };
      return this.#apply(new Flow(script, source, settings), call);
    }
    if (isLoggingCall(call)) return true;
    if (matchAt(/(?<=\bawait\s+)/y, script.code, call.start)) this.hasEffect = true;
    else if (call.callee === "Object.assign") this.#change(call.args[0].text);
    else if (!isOrigin && matchAt(STATEMENT_START, script.code, call.start)) {
      if (matchAt(/[ \t]*[;\r\n}]/y, script.code, script.after(call.open)))
        this.#change(call.callee);
    }
    return true;
  }

  /** Carries over what a callee has done with the value. Returns whether its result has it. */
  #apply({ hasEffect, changed, parameters, returns }, { callee, args, start }) {
    this.hasEffect ||= hasEffect;
    if (matchAt(/(?<=\bnew\s+)/y, this.script.code, start) && !callee.includes(")")) return true;
    // A function that is called without a receiver may be an arrow function of its caller.
    const receiver = /(.*)\./.exec(callee)?.[1] ?? "this";
    if (changed.has("this") && !isLoggingName(receiver)) this.#change(receiver);
    args.forEach(({ text }, index) => {
      if (PATH.test(text) && parameters[index]?.some((each) => changed.has(each)))
        this.#change(text);
    });
    return returns;
  }

  #root(path) {
    const [name] = /^[\w$]*/.exec(path);
    return this.#owners.get(name) ?? name;
  }

  #change(path) {
    for (const names of [this.changed, this.tainted]) names.add(this.#root(path));
  }
}

/**
 * Judges the result of the running call. The frames are the author's, innermost first. Each has
 * `isInLogger`, a `script`, and the `offset` of its running call.
 */
export function isOnlyLogged(frames) {
  const claimsToLog = ({ isInLogger, script, offset }) =>
    isInLogger || script.isInLoggingStatement(offset);
  if (!frames.some(claimsToLog)) return false;
  let inner;
  for (const { script, offset } of frames) {
    const source = script.functionAround(offset);
    if (!source) continue; // An arrow function without braces only returns the value.
    inner = new Flow(script, source, { origin: offset, inner });
    if (inner.hasEffect || !(inner.returns || inner.changed.size > 0)) return !inner.hasEffect;
  }
  return !(inner?.returns || inner?.changed.has("this"));
}
