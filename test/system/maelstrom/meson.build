# Only one is quick: the others start many interpreters, and some need Go or Node.js.
if python_package.length() > 0
  foreach name : ['agents', 'programs', 'runtimes', 'strict', 'virtual_time', 'workloads']
    test('maelstrom ' + name, package_python,
      args: [package_runner, files(name + '_test.py'), '-m', 'not nightly'],
      env: system_env, depends: ovid, timeout: 600,
      suite: {'virtual_time': quick_system, 'workloads': 'system'}.get(name, nightly_system))
  endforeach
  test('maelstrom workloads nightly', package_python,
    args: [package_runner, files('workloads_test.py'), '-m', 'nightly'],
    env: system_env, depends: ovid, timeout: 600, suite: nightly_system)
endif
