# Only one is quick: the others start many interpreters, and some need Go or Node.js.
if python_package.length() > 0
  foreach name : ['agents', 'programs', 'runtimes', 'strict', 'virtual_time', 'workloads']
    test('maelstrom ' + name, package_python, args: [package_runner, files(name + '_test.py')],
      env: system_env, depends: ovid, timeout: 600,
      suite: name == 'virtual_time' ? quick_system : nightly_system)
  endforeach
  test('maelstrom workloads in python', package_python,
    args: [package_runner, files('workloads_test.py'), '-k', 'workloads and python'],
    env: system_env, depends: ovid, timeout: 600, suite: regular_system)
endif
