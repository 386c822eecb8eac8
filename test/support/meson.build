subdir('planted')
test('system isolate', python, args: ['-B', files('isolate_test.py'), '-v'],
  env: {'OVID': ovid.full_path()}, depends: ovid, suite: regular_system, timeout: 300)
test('timeout multiplier', python, args: ['-B', files('multiplier_test.py')], suite: regular_system)
