# suite rules: rules for every source file. A rule that cannot be checked here is skipped.
foreach rule : ['layers', 'sizes', 'formatting', 'scripts', 'links', 'public_headers',
    'python_imports', 'shared_fixtures']
  test('rule ' + rule, python, args: ['-B', files(rule + '.py')], timeout: 120,
    suite: rule == 'formatting' ? ['rules', 'regular'] : ['rules', 'quick'])
endforeach
test('rule suites', python, args: ['-B', files('suites_test.py'), meson.project_build_root()],
  suite: ['rules', 'regular'], timeout: 120)
if get_option('optimization') in ['2', '3'] and not get_option('b_lto')
  test('rule prefetching', python, args: ['-B', files('prefetching.py'), kvs, core],
    suite: ['rules', 'regular'])
endif
compile_headers = ['-B', files('headers.py'), cpp.cmd_array(), get_option('cpp_args')]
test('rule headers', python, args: compile_headers, suite: ['rules', 'nightly'], timeout: 300)
test('rule headers long', python, args: compile_headers, kwargs: long_test + {'timeout': 7200})

foreach linter : ['clang-tidy', 'eslint', 'flake8', 'go', 'gofmt', 'mypy', 'prettier', 'shellcheck',
    'tsc']
  test(linter, python, suite: 'lint', timeout: 600,
    args: [files('../../.ci/lint'), '--only', linter, '--build', meson.project_build_root()])
endforeach
test('linters find defects', python, args: ['-B', files('lint_test.py')], suite: 'lint', timeout: 120)

# Planted violations, the commands at the top with stand-ins for apt-get, meson and ninja
# (stand_ins.py), and clones.
test('rules find what is planted', python, args: ['-B', files('rules_test.py')],
  suite: ['rules', 'nightly'], timeout: 120)
test('packages', python, args: ['-B', files('packages_test.py')],
  suite: ['rules', 'nightly'], timeout: 300)
test('check, demo and .ci/run', python, args: ['-B', files('top_commands_test.py')],
  suite: ['rules', 'nightly'], timeout: 300)
test('stages of check', python, args: ['-B', files('stages_test.py')],
  suite: ['rules', 'nightly'], timeout: 300)
test('setup', python, args: ['-B', files('setup_test.py')],
  suite: ['rules', 'nightly'], timeout: 300)
test('checkout', python, args: ['-B', files('checkout_test.py')],
  suite: ['rules', 'nightly'], timeout: 600)
