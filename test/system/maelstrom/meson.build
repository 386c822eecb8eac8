# None is quick: they start many interpreters, and some need Go or Node.js.
if python_package.length() > 0
  foreach name : ['agents', 'programs', 'workloads']
    test('maelstrom ' + name, package_python, args: [package_runner, files(name + '_test.py')],
      env: system_env, depends: ovid, suite: 'system', timeout: 600)
  endforeach
endif
