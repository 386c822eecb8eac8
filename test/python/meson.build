# The Python programs: with fake nodes on ports of their own; master and demo with the real one too.
foreach part : ['alerts', 'arguments', 'boxes', 'build_folder', 'commands', 'environment', 'grading', 'labs',
    'later_labs', 'ownership', 'script', 'stopall', 'submission', 'text', 'verdict']
  test('python ' + part.replace('_', ' '), python, args: ['-B', files(part + '_test.py')],
    suite: 'system', timeout: 180)
endforeach
foreach part : ['master', 'master_end']
  test('python ' + part.replace('_', ' '), python, args: ['-B', files(part + '_test.py')],
    env: {'OVID': ovid.full_path()}, depends: ovid, suite: 'system', timeout: 240)
endforeach
test('python foreign master', python, args: ['-B', files('foreign_master_test.py')],
  env: {'OVID': ovid.full_path()}, depends: ovid,
  suite: 'system', is_parallel: false, timeout: 120)
test('python later masters', python, args: ['-B', files('later_masters_test.py')],
  env: {'OVID': ovid.full_path()}, depends: ovid,
  suite: 'system', is_parallel: false, timeout: 180)
test('python demo', python, args: ['-B', files('demo_test.py')],
  env: {'OVID': ovid.full_path()}, depends: ovid,
  suite: 'system', is_parallel: false, timeout: 180)
test('python pictures', python, args: ['-B', files('pictures_test.py')],
  env: {'OVID': ovid.full_path()}, depends: ovid,
  suite: 'system', is_parallel: false, timeout: 180)
