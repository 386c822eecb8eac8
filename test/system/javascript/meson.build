if python_package.length() > 0
  test('javascript', package_python, args: [package_runner, files('javascript_test.py')],
    env: system_env, depends: ovid, timeout: 300, suite: 'system')
endif
