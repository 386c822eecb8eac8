if python_package.length() > 0
  test('libraries', package_python, args: [package_runner, files('libraries_test.py')],
    env: package_env, depends: python_package, timeout: 300, suite: 'system')
endif
