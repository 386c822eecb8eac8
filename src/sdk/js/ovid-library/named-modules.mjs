// Finds the modules that a module may load by computed names, or may name to a library. It reads
// only the source, so all boxes agree on them, whatever their environments select.

import { readdirSync } from "node:fs";
import { join } from "node:path";

import { unlessThrown } from "./errors.mjs";

const COMMENT = /^[ \t]*(?:\/\/|\/?\*).*|\/\*[^*\n]*\*\//gm;
// The groups have a call's leading string, if any, and the character after that.
const CALL = /(?<![\w$.#]|function )(?:import|require)\(\s*(?:(["'`])(.{0,1024}?)\1\s*)?(\S)/g;
const PATH = /(["'`])([\w.][\w./@-]{0,255})\1/g;
const SCRIPT = /\.[cm]?js$/;
const UNLISTED = /^\.|^node_modules$|^tests?$|[._-](test|spec)\./;

/** Returns the relative paths that match a pattern, in which * stands for a part of one name. */
function glob(directory, pattern) {
  let paths = ["."];
  for (const part of pattern.split("/")) {
    const wanted = new RegExp(`^${part.replace(/[^\w*]/g, "\\$&").replace(/\*+/g, ".*")}$`);
    const namesIn = (path) =>
      (unlessThrown(() => readdirSync(join(directory, path))) ?? [])
        .filter((name) => wanted.test(name) && !UNLISTED.test(name))
        .sort();
    paths = paths.flatMap((path) =>
      (part.includes("*") ? namesIn(path) : [part]).map((name) => `${path}/${name}`),
    );
  }
  return paths;
}

/** Returns paths from the module's directory, not all of which exist. */
export function namedModules(text, directory) {
  const code = text.replace(COMMENT, "");
  const paths = Array.from(code.matchAll(PATH), (match) => match[2]);
  const patterns = new Set(paths.filter((path) => path.startsWith("./") && SCRIPT.test(path)));
  for (const [, , start = "", next] of code.matchAll(CALL)) {
    const pattern = (start.replace(/\$\{.*?\}/g, "*") + (/[),]/.test(next) ? "" : "*")).split(
      "?",
    )[0];
    if (pattern.startsWith("*")) {
      patterns.add("*");
      for (const path of paths.filter((each) => /\w/.test(each))) {
        for (const end of ["", ".js", "/*", "/*/index.*"]) patterns.add(path + end);
      }
    } else if (pattern.startsWith(".") && pattern.includes("*")) {
      for (const end of ["", ".js", "/index.*"]) patterns.add(pattern + end);
    }
  }
  // Other JSON files may be data that the program writes.
  return [...patterns].flatMap((pattern) =>
    glob(directory, pattern).filter(
      (path) =>
        !path.includes("/node_modules/") && (SCRIPT.test(path) || /\*.*\.json$/.test(pattern)),
    ),
  );
}
