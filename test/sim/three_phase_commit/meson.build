# The protocol with planted bugs; see ../../support/planted.
if get_option('b_sanitize') != 'none'
  subdir_done()
endif
planted_three_phase_commit = custom_target('planted_three_phase_commit.cpp',
  input: ['planted.txt', three_phase_commit_sources], output: 'planted_three_phase_commit.cpp',
  depend_files: plant, command: [plant_command, three_phase_commit_sources])
program = executable('three_phase_commit_planted', 'planted_test.cpp', planted_three_phase_commit,
  link_with: planted_search, kwargs: planted_settings)
test('three-phase commit planted', program, suite: 'sim', timeout: 300)
test('three-phase commit planted long', program, kwargs: long_planted_test)
test('planted seed cache', python, args: ['-B', files('seed_cache_test.py'), program],
  suite: 'sim', timeout: 300)
