# The protocol with planted bugs; see ../../support/planted.
if get_option('b_sanitize') != 'none'
  subdir_done()
endif
planted_paxos = custom_target('planted_paxos.cpp',
  input: ['planted.txt', paxos_sources], output: 'planted_paxos.cpp',
  depend_files: plant, command: [plant_command, paxos_sources])
program = executable('paxos_planted', 'planted_test.cpp', planted_paxos,
  link_with: planted_search, kwargs: planted_settings)
test('paxos planted', program, suite: 'sim', timeout: 300)
test('paxos planted long', program, kwargs: long_planted_test)

planted_replication = custom_target('planted_replication.cpp',
  input: ['planted_replication.txt', paxos_sources], output: 'planted_replication.cpp',
  depend_files: plant, command: [plant_command, paxos_sources])
test('replication planted',
  executable('replication_planted', 'planted_replication_test.cpp', planted_replication,
    link_with: planted_search, kwargs: planted_settings),
  env: {'OVID_CONFIGURATION': meson.project_source_root() / 'examples' / 'kvs_paxos.json'},
  suite: 'sim', timeout: 300)
