if gtest.found()
  program = executable('unit_cluster', 'level_test.cpp', 'scaling_test.cpp', 'scenarios_test.cpp',
    override_options: test_options, link_args: test_linker, dependencies: [app_dep, gtest])
  test('unit cluster', program, args: '--gtest_filter=-Scaling.*', suite: 'unit', timeout: 600)
  test('cluster scaling', program, args: '--gtest_filter=Scaling.*', suite: 'sim', timeout: 600)
endif

store_changes = []
foreach name : ['single', 'five', 'sharded', 'moved']
  store_changes += 'test/cluster/store_@0@.toml'.format(name)
endforeach
campaigns = {
  'store': ['examples/store.toml'],
  'single box': ['test/cluster/store_single.toml'],
  'tickets': ['examples/tickets/tickets.toml'],
  'lease': ['examples/lease.toml'],
  'shop': ['examples/shop.toml'],
  'store changes': ['examples/store.toml', '--apply', ','.join(store_changes)],
  'shop changes': ['examples/shop.toml', '--apply',
    'examples/shop_sharded.toml,test/cluster/shop_single.toml'],
}
tickets = executable('tickets', meson.project_source_root() / 'examples/tickets/main.cpp',
  link_args: test_linker, link_whole: libraries, dependencies: app_dep)
foreach name, args : campaigns
  simulator = name == 'tickets' ? tickets : ovid
  test('campaign ' + name, simulator, args: ['sim', args, '--seeds', '1..40'],
    workdir: meson.project_source_root(), suite: 'sim', timeout: 600)
  test('campaign @0@ long'.format(name), simulator, args: ['sim', args, '--seeds', '1..10000'],
    workdir: meson.project_source_root(), kwargs: long_test)
endforeach

if get_option('long_tests') and get_option('b_sanitize') == 'none'
  planted_cluster = custom_target('planted_cluster.cpp',
    input: ['planted.txt', cluster_sources], output: 'planted_cluster.cpp',
    depend_files: plant, command: [plant_command, cluster_sources])
  test('cluster planted',
    executable('cluster_planted', 'planted_test.cpp', planted_cluster,
      link_with: planted_search, kwargs: planted_settings),
    workdir: meson.project_source_root(), kwargs: long_test)
endif
