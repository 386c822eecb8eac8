program = executable('unit_cluster', 'level_test.cpp', 'listeners_test.cpp', 'operator_test.cpp',
  'pacing_test.cpp', 'priority_test.cpp', 'salvage_test.cpp', 'scaling_test.cpp',
  'scenarios_test.cpp', 'scripts_test.cpp', 'upgrade_test.cpp',
  override_options: test_options, link_args: test_linker, dependencies: [app_dep, gtest])
# The option --gtest_filter would override the filter that ./check sets for the sanitizers.
without_scaling = environment()
without_scaling.prepend('GTEST_FILTER', '-Scaling.*')
test('unit cluster', program, env: without_scaling, suite: 'unit', timeout: 600, priority: 1)
test('cluster scaling', program, args: '--gtest_filter=Scaling.*', suite: ['sim', 'nightly'],
  timeout: 600)
