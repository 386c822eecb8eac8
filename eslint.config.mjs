// `./check --ci` installs these packages, from .ci/package.json.
import js from "./build-tools/npm/node_modules/@eslint/js/src/index.js";
import globals from "./build-tools/npm/node_modules/globals/index.js";

const COMMONJS = ["test/system/gateways/redis/**/*.js", "test/system/verify/maelstrom/*.js"];

export default [
  js.configs.recommended,
  { rules: { eqeqeq: "error", "no-var": "error", "prefer-const": "error" } },
  { files: ["**/*.mjs"], languageOptions: { globals: globals.nodeBuiltin } },
  // Updating a project's copy of the library must not break it on a host with an older Node.js.
  { files: ["src/sdk/js/**/*.mjs"], languageOptions: { ecmaVersion: 2022 } },
  { files: COMMONJS, languageOptions: { sourceType: "commonjs", globals: globals.node } },
  {
    files: ["**/*.js"],
    ignores: COMMONJS,
    languageOptions: { sourceType: "script", globals: globals.browser },
  },
  // These scripts are concatenated into one page and share their top-level names.
  {
    files: ["src/analysis/view/page/*.js", "src/app/commands/status/page/*.js"],
    rules: { "no-undef": "off", "no-unused-vars": ["error", { vars: "local" }] },
  },
];
