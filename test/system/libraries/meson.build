if python_package.length() > 0
  foreach name : ['libraries', 'clients', 'client_policy', 'clients_python', 'programs',
      'exemptions', 'placeholders']
    test('libraries' / name, package_python, args: [pytest[1], files(name + '_test.py')],
      env: package_env, depends: [python_package, ovid], timeout: 300, suite: regular_system,
      is_parallel: name != 'client_policy',
      priority: {'client_policy': 2, 'clients': 1}.get(name, 0))
  endforeach
  test('libraries/libraries long', package_python,
    args: [pytest[1], files('libraries_test.py'), '-k', 'random_workflows'],
    env: package_env + {'OVID_LONG': '1'}, depends: python_package, timeout: 1800,
    suite: long_nightly)
  test('libraries/previous_libraries', package_python,
    args: [pytest[1], files('previous_libraries_test.py')],
    env: package_env + {'OVID_LONG': '1'}, depends: python_package, timeout: 1800,
    suite: ['long', 'upgrade'])
  test('libraries/libraries newest runtimes', python,
    args: [newest_runner, files('libraries_test.py')],
    depends: [python_package, ovid], timeout: 900, suite: long_nightly)
  test('libraries/clients long', package_python,
    args: [pytest[1], files('clients_test.py'), '-k', 'silence'],
    env: package_env + {'OVID_LONG': '1'}, depends: python_package, timeout: 300, suite: 'long')
endif
