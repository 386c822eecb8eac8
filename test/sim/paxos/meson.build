# The protocol with planted bugs; see ../../support/planted.
paxos_sources = [replication_labs_sources, labs_sources]
replica_sources = [replication_labs_sources, agents_sources]
planted_paxos = custom_target('planted_paxos.cpp',
  input: ['planted.txt', paxos_sources], output: 'planted_paxos.cpp',
  depend_files: plant, command: [plant_command, paxos_sources], build_by_default: true)
planted_replication = custom_target('planted_replication.cpp',
  input: ['planted_replication.txt', replica_sources], output: 'planted_replication.cpp',
  depend_files: plant, command: [plant_command, replica_sources], build_by_default: true)
if get_option('long_tests')
  test('paxos planted',
    executable('paxos_planted', 'planted_test.cpp', planted_paxos,
      link_with: planted_search, kwargs: planted_settings),
    kwargs: long_planted_test)
  test('replication planted',
    executable('replication_planted', 'planted_replication_test.cpp', planted_replication,
      link_with: planted_search, kwargs: planted_settings),
    env: {'OVID_CONFIGURATION': meson.project_source_root() / 'examples' / 'kvs_paxos.json'},
    suite: planted_suites, timeout: 300)
endif
