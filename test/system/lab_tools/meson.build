# The Python tools, with fake nodes and with the real one.
foreach part : ['alerts', 'arguments', 'boxes', 'class', 'commands', 'course', 'demo', 'entry',
    'environment', 'fixed_delays', 'foreign_master', 'grading', 'isolation', 'labs', 'later_labs',
    'later_masters', 'master', 'master_end', 'ownership', 'pictures', 'required_scripts', 'script',
    'stopall', 'submission', 'text', 'verdict']
  test('lab_tools/' + part, python, args: ['-B', files(part + '_test.py')],
    env: {'OVID': ovid.full_path()}, depends: ovid, timeout: 300,
    suite: part in ['arguments', 'boxes', 'commands', 'demo', 'entry', 'environment', 'master_end',
      'pictures', 'submission'] ? nightly_system : regular_system)
endforeach
test('lab_tools/handout', python, args: ['-B', files('handout_test.py')],
  suite: nightly_system, is_parallel: false, timeout: 600)
test('lab_tools/labs_program', python, args: ['-B', files('labs_program_test.py')],
  env: {'OVID': ovid.full_path(), 'OVID_LABS': ovid_labs.full_path()}, depends: [ovid, ovid_labs],
  suite: quick_system, timeout: 120)
test('lab_tools/build_folder installed later', python, suite: nightly_system, timeout: 300,
  args: ['-B', files('build_folder_test.py'), 'InstalledLaterTest'])
test('lab_tools/build_folder', python, suite: 'long', timeout: 300,
  args: ['-B', files('build_folder_test.py'), 'BuildFolderTest'])
test('lab_tools/arguments long', python, args: ['-B', files('arguments_test.py')],
  env: {'OVID_LONG': '1'}, suite: 'long', timeout: 300)
