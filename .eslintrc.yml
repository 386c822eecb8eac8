root: true
extends: eslint:recommended
env: {browser: true, es2020: true}
rules:
  eqeqeq: error
  no-var: error
  prefer-const: error
overrides:
  # These scripts are concatenated into one page and share their top-level names.
  - files: [src/analysis/view/page/*.js, src/app/commands/status/page/*.js]
    rules:
      no-undef: 'off'
      no-unused-vars: [error, {vars: local}]
  - files: '*.mjs'
    env: {browser: false, node: true, es2022: true}
    parserOptions: {sourceType: module, ecmaVersion: 2022}
