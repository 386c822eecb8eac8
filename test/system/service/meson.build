# Suite system: services as operators run them.
held_sync = shared_module('held_sync', 'held_sync.cpp', override_options: ['b_sanitize=none'])
foreach name : ['catch_up_test', 'chaos', 'doctor_test', 'edits_test', 'pipes_test', 'replicas_test',
    'disks_test', 'readme_test', 'simulation_test', 'startup_test',
    'service_file_test', 'service_grid_test', 'service_monitor_test']
  test('operations ' + name.replace('_test', ''), python, args: ['-B', files(name + '.py')],
    env: {'OVID': ovid.full_path(), 'OVID_HELD_SYNC': held_sync.full_path()},
    depends: [ovid, held_sync], timeout: 300,
    suite: {'readme_test': quick_system, 'service_grid_test': quick_system,
      'catch_up_test': nightly_system, 'simulation_test': nightly_system}.get(name, regular_system))
endforeach
foreach name : ['apply', 'backup', 'gateway_changes', 'data_directory', 'growing', 'lifecycle',
    'placement', 'shutdown', 'troubleshooting']
  test('service ' + name, python, args: ['-B', files(name + '_test.py')],
    env: {'OVID': ovid.full_path()}, depends: ovid, timeout: 300,
    suite: name in ['shutdown', 'troubleshooting'] ? quick_system : regular_system)
endforeach
foreach name, cases : {'workers': ['Boxes', 'Commands'], 'shops': ['Shops']}
  test('service ' + name, python, args: ['-B', files('workers_test.py'), cases],
    env: {'OVID': ovid.full_path()}, depends: ovid, suite: regular_system, timeout: 300)
endforeach
foreign_lua = shared_module('foreign_lua', 'foreign_lua.cpp', override_options: ['b_sanitize=none'],
  dependencies: dependency('dl'))
test('service scripts', python, args: ['-B', files('scripts_test.py')],
  env: {'OVID': ovid.full_path(), 'OVID_FOREIGN_LUA': foreign_lua.full_path(),
    'OVID_HAS_LUA': has_scripts.to_string()},
  depends: [ovid, foreign_lua], suite: quick_system, timeout: 300)
wrong_date = shared_module('wrong_date', 'wrong_date.cpp', override_options: ['b_sanitize=none'])
test('service wrong date', python, args: ['-B', files('wrong_date_test.py')],
  env: {'OVID': ovid.full_path(), 'OVID_WRONG_DATE': wrong_date.full_path()},
  depends: [ovid, wrong_date], suite: regular_system, timeout: 300)
test('service damage', python, args: ['-B', files('damage_test.py')], env: system_env,
  depends: ovid, suite: regular_system, timeout: 300)
test('service backup of a full store', python, args: ['-B', files('backup_test.py'), 'UnderLoad'],
  env: {'OVID': ovid.full_path(), 'OVID_BACKUP_MIB': '1024'}, depends: ovid, suite: 'long',
  is_parallel: false, timeout: 1800)
test('service full shard', python, args: ['-B', files('full_shard_test.py')],
  env: {'OVID': ovid.full_path()}, depends: ovid, suite: 'long', is_parallel: false, timeout: 3600)
test('operations simulation long', python, args: ['-B', files('simulation_test.py')],
  env: {'OVID': ovid.full_path(), 'OVID_LONG': '1'}, depends: ovid, suite: 'long', timeout: 1800)

test('operations workload', python, args: ['-B', files('workload_test.py')], suite: regular_system)
foreach mode : ['calls', 'redis', 'locks', 'hosts', 'rolling', 'changes', 'backups']
  foreach suite, seconds : {'faults': '8', 'long': '120'}
    test('chaos @0@ @1@ s'.format(mode, seconds), python,
      args: ['-B', files('chaos.py'), mode, '--seconds', seconds],
      env: faults_env + (suite == 'long' ? long_test['env'] : {}),
      depends: [ovid, emulator], suite: suite, timeout: 600)
  endforeach
endforeach

foreach name : ['connection_limit', 'json_snapshots', 'redis', 'redis_applications',
    'redis_differential', 'redis_tls', 'redis_waiting', 'zmq_gateway']
  test('operations ' + name, python, args: ['-B', files(name + '_test.py')],
    env: {'OVID': ovid.full_path()}, depends: ovid, timeout: 300,
    suite: {'redis': quick_system, 'json_snapshots': nightly_system}.get(name, regular_system))
endforeach
foreach name, cases : {'long': ['Libraries'],
    'system': ['Sentinels', 'Libraries.test_redis_py', 'Libraries.test_predis_moves_on']}
  test('operations redis_failover ' + name, python,
    args: ['-B', files('redis_failover_test.py'), cases],
    env: {'OVID': ovid.full_path()}, depends: ovid, timeout: 600,
    suite: name == 'long' ? 'long' : regular_system)
endforeach
test('operations redis_differential long', python,
  args: ['-B', files('redis_differential_test.py')],
  env: {'OVID': ovid.full_path(), 'OVID_LONG': '1'}, depends: ovid, suite: 'long', timeout: 1800)
