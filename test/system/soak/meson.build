test('soak/resources', python, args: ['-B', files('resources_test.py')], suite: nightly_system)
if python_package.length() > 0
  # This run is too short to show a leak. It checks the ledgers, and keeps the command working.
  test('soak/soak 2 min', package_python,
    args: ['-B', files('soak.py'), '--minutes', '2', '--rate', '5', '--lifetime', '120'],
    env: package_env + ovid_env, depends: [python_package, ovid], timeout: 600,
    suite: long_nightly)
endif
