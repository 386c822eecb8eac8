# The protocol with planted bugs; see ../../support/planted.
planted_three_phase_commit = custom_target('planted_three_phase_commit.cpp',
  input: ['planted.txt', labs_sources], output: 'planted_three_phase_commit.cpp',
  depend_files: plant, command: [plant_command, labs_sources], build_by_default: true)
if get_option('long_tests')
  program = executable('three_phase_commit_planted', 'planted_test.cpp', planted_three_phase_commit,
    link_with: planted_search, kwargs: planted_settings)
  test('three-phase commit planted', program, kwargs: long_planted_test)
  test('planted seed cache', python, args: ['-B', files('seed_cache_test.py'), program],
    suite: planted_suites, timeout: 300)
endif
