# The Python tools, with fake nodes and with the real one.
foreach part : ['alerts', 'arguments', 'boxes', 'build_folder', 'commands', 'demo', 'environment',
    'foreign_master', 'grading', 'labs', 'later_labs', 'later_masters', 'master', 'master_end',
    'ownership', 'pictures', 'script', 'stopall', 'submission', 'text', 'verdict']
  test('python ' + part.replace('_', ' '), python, args: ['-B', files(part + '_test.py')],
    env: {'OVID': ovid.full_path()}, depends: ovid,
    suite: part == 'build_folder' ? 'long' : 'system', timeout: 300)
endforeach
test('python arguments long', python, args: ['-B', files('arguments_test.py')],
  env: {'OVID_LONG': '1'}, suite: 'long', timeout: 300)
