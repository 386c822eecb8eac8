if python_package.length() > 0
  foreach name : ['libraries', 'clients', 'client_policy', 'clients_python', 'programs']
    test(name, package_python, args: [package_runner, files(name + '_test.py')],
      env: package_env, depends: [python_package, ovid], timeout: 300, suite: regular_system,
      is_parallel: name != 'client_policy')
  endforeach
  test('libraries long', package_python,
    args: [package_runner, files('libraries_test.py'), '-k', 'random_workflows'],
    env: package_env + {'OVID_LONG': '1'}, depends: python_package, timeout: 900,
    suite: long_nightly)
  test('libraries newest runtimes', python, args: [newest_runner, files('libraries_test.py')],
    depends: [python_package, ovid], timeout: 900, suite: long_nightly)
  test('clients long', package_python,
    args: [package_runner, files('clients_test.py'), '-k', 'silence'],
    env: package_env + {'OVID_LONG': '1'}, depends: python_package, timeout: 300, suite: 'long')
endif
