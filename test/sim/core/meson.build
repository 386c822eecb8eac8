# The source is always generated, so that a bug that no longer applies is noticed at once.
planted_core = custom_target('planted_core.cpp',
  input: ['planted.txt', core_sources, labs_sources], output: 'planted_core.cpp',
  depend_files: plant, command: [plant_command, core_sources, labs_sources],
  build_by_default: true)
if get_option('long_tests')
  test('core planted',
    executable('core_planted', 'hunt.cpp', planted_core,
      link_with: planted_search, kwargs: planted_settings),
    kwargs: long_planted_test)
endif
