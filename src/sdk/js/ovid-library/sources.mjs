// Finds the files and the packages of a program, for its hash and for `ovid deploy`, and its lines
// in stacks.

import { existsSync, lstatSync, readFileSync, realpathSync } from "node:fs";
import { builtinModules, createRequire, SourceMap } from "node:module";
import { basename, dirname, extname, join, relative, resolve } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";

import { foldedTokensOf } from "./constants.mjs";
import { digest32, unlessThrown } from "./errors.mjs";
import { namedModules } from "./named-modules.mjs";

const IMPORT = /\b(?:from|import|require)(?:[\s(]|\/\*[^*]*\*\/)*(?=(["'`])([^\n]{1,1024}?)\1)/g;
const PATHS_PER_MODULE_MAX = 8; // Symbolic links may form a cycle.
// After an fstat of a socket, the other implementation leaves symbolic links unresolved.
const realPath = realpathSync.native;

const LIBRARY = "ovid-agents";
// `ovid deploy` puts this file into its copy of a package of the workspace.
const WORKSPACE_MARKER = ".ovid-workspace";

/** Returns whether a real path or a file URL lies in a package of a third party. */
function isThirdParty(path) {
  const [root] = /.*\/node_modules\/(@[^/]+\/)?([^/]+\/)?/.exec(path) ?? [];
  if (!root) return false;
  return !existsSync(
    root.startsWith("file:") ? new URL(WORKSPACE_MARKER, root) : root + WORKSPACE_MARKER,
  );
}

/** Returns whether a file belongs to this library or to a third party. */
export const isLibraryFile = (path) =>
  /\/(ovid-library\/[^/]*|ovid\.mjs)$/.test(path) || isThirdParty(path);

const sourceMaps = new Map();

/** Returns the source map of a module that a compiler has written, if it has one. */
function sourceMapOf(path) {
  const read = () => {
    const [, url] = /^\/\/# sourceMappingURL=(\S+)\s*$(?![^])/m.exec(readFileSync(path, "utf8"));
    const text = url.startsWith("data:")
      ? Buffer.from(url.slice(url.indexOf(",") + 1), "base64")
      : readFileSync(new URL(url, pathToFileURL(path)));
    return new SourceMap(JSON.parse(String(text)));
  };
  if (!sourceMaps.has(path)) sourceMaps.set(path, unlessThrown(read));
  return sourceMaps.get(path);
}

/** Returns the `path` and the `line` from which a position was compiled, if it was. */
export function originalOf({ path, line, column }) {
  const { originalSource, originalLine } = sourceMapOf(path)?.findEntry(line - 1, column - 1) ?? {};
  return originalSource && { path: resolve(dirname(path), originalSource), line: originalLine + 1 };
}

/**
 * Names the innermost line of the application in a stack, such as " (shop.mjs:17)", if any.
 * Without a source map, the first file of a stack that this library has captured is the library's,
 * even in a bundle.
 */
export function placeIn(stack, { isOfError = false } = {}) {
  const places = Array.from(String(stack).matchAll(/(file:)?(\/.*):(\d+):(\d+)\)?$/gm));
  for (const [, scheme, name, line, column] of places) {
    const path = (scheme && unlessThrown(() => fileURLToPath(scheme + name))) || name;
    if (!/\.[cm]?[jt]sx?$/.test(path) || isLibraryFile(path)) continue;
    const original = originalOf({ path, line, column });
    if (!original) {
      if (isOfError || name !== places[0][2]) return ` (${basename(path)}:${line})`;
    } else if (!isLibraryFile(original.path)) {
      return ` (${basename(original.path)}:${original.line})`;
    }
  }
  return "";
}

// Node.js accepts a byte order mark, which trim() removes.
const manifestIn = (directory) =>
  unlessThrown(() => JSON.parse(readFileSync(join(directory, "package.json"), "utf8").trim()));

/** Returns the package.json that applies to a module, with its path from the module's directory. */
function packageOf(module) {
  for (let directory = dirname(module); ; directory = dirname(directory)) {
    const manifest = manifestIn(directory);
    if (manifest)
      return { ...manifest, file: relative(dirname(module), join(directory, "package.json")) };
    if (directory === dirname(directory)) return {};
  }
}

/** Returns whether an installed package is this library or belongs to the workspace. */
function isDeployed(directory) {
  const manifest = manifestIn(directory);
  if (!manifest) return false;
  if (manifest.name === LIBRARY || existsSync(join(directory, WORKSPACE_MARKER))) return true;
  // pnpm links every package, but those of third parties lead into another node_modules.
  return (
    directory.includes("/node_modules/") &&
    lstatSync(directory).isSymbolicLink() &&
    !isThirdParty(`${realPath(directory)}/`)
  );
}

/** Returns what `imports` or `exports` of a package.json map a name to, under any condition. */
function targetsOf(map, name) {
  const strings = (value) =>
    typeof value === "string"
      ? [value].filter((each) => !/\.d\.[cm]?ts$/.test(each))
      : Object.values(value ?? {}).flatMap(strings);
  const entries = Object.entries(typeof map === "string" ? { ".": map } : (map ?? {}));
  return entries.flatMap(([key, value]) => {
    const [start, end] = (/^[.#]/.test(key) ? key : ".").split("*");
    if (end === undefined) return start === name ? strings(value) : [];
    if (!name.startsWith(start) || !name.endsWith(end)) return [];
    const match = name.slice(start.length, name.length - end.length);
    return strings(value).map((target) => target.split("*").join(match));
  });
}

/**
 * Finds the modules and the packages that a program may import, early or late.
 * This library and the packages of the workspace count as modules. Their paths are relative to the
 * service's directory, because a release has them in its node_modules wherever they are here.
 */
export class Sources {
  #files = new Map(); // The real path of each file, by the path at which it is imported.
  #paths = new Map(); // The number of those paths for each real path.
  #packages = new Set();
  #homes = new Map(); // The real directory of each such package, by its path.
  #hashed = "";
  #importedLength; // The length of the hashed text that is imported by literal names.
  #named = []; // Each of these functions adds the modules that one module names.
  #own = new Map(); // The text of each of the application's own modules, by its real path.
  #definitions = new WeakMap(); // The results of `definitionOf`.

  constructor(main) {
    this.#add(main, realPath(main));
    const scanned = new Set();
    const scanRest = () => {
      for (const [path, source] of this.#files) {
        if (!scanned.has(path)) this.#scan(path, source);
        scanned.add(path);
      }
    };
    scanRest();
    this.#importedLength = this.#hashed.length;
    while (this.#named.length > 0) {
      for (const add of this.#named.splice(0)) add();
      scanRest();
    }
  }

  /** Returns the application's own modules, without this library. */
  get texts() {
    return [...this.#own.values()];
  }

  /** Returns where a function begins, such as "shop.mjs:17", if its text occurs exactly once. */
  definitionOf(body) {
    if (typeof body !== "function") return undefined;
    const find = () => {
      // Node.js replaces the types of TypeScript with spaces, and sometimes with a semicolon.
      const escaped = String(body).replace(/[$()*+.?[\\\]^{|}]/g, "\\$&");
      const pattern = new RegExp(escaped.replace(/[^\S\n]|;/g, "[^]"), "g");
      const [only, other] = [...this.#own].flatMap(([path, text]) =>
        Array.from(text.matchAll(pattern), ({ index }) => {
          const lines = text.slice(0, index).split("\n");
          return { path, line: lines.length, column: lines.at(-1).length + 1 };
        }),
      );
      const place = only && !other && (originalOf(only) || only);
      return place && `${basename(place.path)}:${place.line}`;
    };
    if (!this.#definitions.has(body)) this.#definitions.set(body, unlessThrown(find));
    return this.#definitions.get(body);
  }

  /**
   * A later worker gets the hash of the named modules from its box, as `sources`. It must be able
   * to start although a task has written one of those files.
   */
  describe(sources) {
    const named = this.#hashed.slice(this.#importedLength);
    sources ??= String(named ? digest32(named) : 0);
    const hash = (digest32(this.#hashed.slice(0, this.#importedLength)) ^ Number(sources)) >>> 0;
    const files = [...this.#files].map(([path, source]) => ({ path, source }));
    return { code_hash: hash, sources, files, packages: [...this.#packages] };
  }

  #add(path, source) {
    const count = this.#paths.get(source) ?? 0;
    if (this.#files.get(path) === source || count >= PATHS_PER_MODULE_MAX) return;
    this.#paths.set(source, count + 1);
    this.#files.set(this.#files.has(path) ? source : path, source);
  }

  #scan(path, source) {
    if (basename(source) === "package.json") return; // `npm install` may rewrite it.
    const text = readFileSync(source, "utf8");
    this.#hashed += text;
    if ([".json", ".node"].includes(extname(source))) return;
    // A bundle has this library within it, whose numbers must not count as the application's.
    const isLibrary = isLibraryFile(source) || text.includes(String(foldedTokensOf));
    if (!isLibrary) this.#own.set(source, text);
    const scope = packageOf(source);
    const addFile = (name) => this.#addImported(dirname(path), dirname(source), name);
    if (scope.file && extname(source) === ".js") addFile(scope.file);
    for (const [, , name] of text.matchAll(IMPORT)) {
      const isOwn = scope.exports && `${name}/`.startsWith(`${scope.name}/`);
      const targets = isOwn
        ? targetsOf(scope.exports, `.${name.slice(scope.name.length)}`)
        : targetsOf(name.startsWith("#") ? scope.imports : {}, name);
      if (targets.length > 0) addFile(scope.file);
      for (const target of targets) {
        if (target.startsWith(".")) addFile(join(dirname(scope.file), target));
        else this.#addPackage(path, source, scope, target);
      }
      if (/^(\.|\/|file:)/.test(name)) addFile(name);
      else if (targets.length === 0) this.#addPackage(path, source, scope, name);
    }
    if (!isLibrary) this.#named.push(() => namedModules(text, dirname(source)).forEach(addFile));
  }

  /** Node.js resolves a name from the real directory, but a copy has no symbolic links. */
  #addImported(directory, realDirectory, name) {
    const asUrl = () => fileURLToPath(new URL(name, pathToFileURL(join(realDirectory, "/"))));
    const asPath = () => resolve(realDirectory, name) + (name.endsWith("/") ? "/" : "");
    for (const locate of [asPath, asUrl]) {
      try {
        const wanted = locate();
        const source = realPath(createRequire(wanted).resolve(wanted));
        const start = /^(\/|file:)/.test(name) ? realDirectory : directory;
        const path = join(start, relative(realDirectory, wanted));
        const ending = ["", ".js", ".json", ".node"].find(
          (each) => existsSync(wanted + each) && realPath(wanted + each) === source,
        );
        if (ending !== undefined) return this.#add(path + ending, source);
        this.#add(join(path, relative(realPath(wanted), source)), source);
        return this.#addImported(path, wanted, "package.json");
      } catch {
        // The match was in a comment or a string, or the import is optional.
      }
    }
  }

  #addPackage(path, source, { dependencies, file }, name) {
    if (name.startsWith("node:") || builtinModules.includes(name)) return;
    const wanted = name.split("/", name.startsWith("@") ? 2 : 1).join("/");
    const directories = createRequire(source).resolve.paths(wanted) ?? [];
    const installed = directories.map((each) => join(each, wanted)).find(existsSync);
    if (!installed || !isDeployed(installed)) {
      if (installed || Object.hasOwn(dependencies ?? {}, wanted)) this.#packages.add(wanted);
      return;
    }
    let home = join("node_modules", wanted);
    // A program needs only one copy of this library, whereas other packages may share a name.
    if (
      wanted !== LIBRARY &&
      this.#homes.has(home) &&
      this.#homes.get(home) !== realPath(installed)
    ) {
      home = join(dirname(path), dirname(file ?? "."), home);
    }
    if (!this.#homes.has(home)) this.#homes.set(home, realPath(installed));
    const directory = this.#homes.get(home);
    const { exports } = manifestIn(directory);
    const subpath = `.${name.slice(wanted.length)}`;
    const targets = exports ? targetsOf(exports, subpath) : [subpath === "." ? "./" : subpath];
    for (const each of ["package.json", ...targets]) this.#addImported(home, directory, each);
  }
}
