program = executable('unit_cluster', 'background_test.cpp', 'draining_test.cpp', 'level_test.cpp',
  'listeners_test.cpp', 'operator_test.cpp', 'restore_test.cpp', 'overload_test.cpp', 'pacer_test.cpp',
  'pacing_test.cpp', 'placement_test.cpp', 'purge_test.cpp', 'distance_test.cpp', 'rounds_test.cpp',
  'priority_test.cpp', 'salvage_test.cpp', 'scaling_test.cpp', 'scenarios_test.cpp',
  'catch_up_test.cpp', 'scripts_test.cpp', 'traffic_test.cpp', 'upgrade_test.cpp',
  override_options: test_options, link_args: test_linker, dependencies: [app_dep, gtest])
# With sanitizers, the cases take minutes. Each shard runs a part of them, so that they share cores.
gtest_shards = get_option('b_sanitize') == 'none' ? 1 : 4
foreach shard : range(gtest_shards)
  shard_env = environment({'GTEST_TOTAL_SHARDS': gtest_shards.to_string(),
    'GTEST_SHARD_INDEX': shard.to_string()})
  # The option --gtest_filter would override the filter that ./check sets for the sanitizers.
  shard_env.prepend('GTEST_FILTER', '-Scaling.*')
  shard_name = gtest_shards == 1 ? '' : ' @0@ of @1@'.format(shard + 1, gtest_shards)
  test('unit cluster' + shard_name, program, env: shard_env, suite: ['unit', 'regular'], timeout: 600,
    priority: 1)
endforeach
test('cluster scaling', program, args: '--gtest_filter=Scaling.*', suite: ['sim', 'nightly'],
  timeout: 600)
