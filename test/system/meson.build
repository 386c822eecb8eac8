# Tests of real processes, by subject. docs/internals/tests.md says how they are named.
plain = [python, '-B']
ovid_env = {'OVID': ovid.full_path()}
long_env = long_test['env']
regular = {'env': ovid_env, 'depends': ovid, 'suite': regular_system, 'timeout': 300}
quick = {'suite': quick_system}
nightly = {'suite': nightly_system}
long = {'suite': 'long', 'timeout': 1800}
if python_package.length() > 0
  pytest = [package_python, ['-B', files('../run_pytest.py')]]
  package_env = {
    'OVID_BUILD': meson.project_build_root(),
    'PYTHONPATH': meson.project_build_root() / 'src/python',
  }
  package = regular + {'env': package_env, 'depends': [python_package, ovid]}
  newest_runner = ['-B', files('sdk/newest_runtimes.py'), meson.project_build_root()]
endif

if get_option('b_sanitize') == 'none'  # does not test what is compiled
  subdir('lab_tools')
endif
foreach directory : ['node', 'library', 'libraries', 'verify/explore', 'boxes', 'upgrade',
    'faults', 'soak', 'deployment', 'bench', 'wireshark', 'view']
  subdir(directory)
endforeach

held_sync = shared_module('held_sync', 'operator/service/held_sync.cpp',
  override_options: ['b_sanitize=none'])
wrong_date = shared_module('wrong_date', 'operator/service/wrong_date.cpp',
  override_options: ['b_sanitize=none'])
foreign_lua = shared_module('foreign_lua', 'gateways/redis/foreign_lua.cpp',
  override_options: ['b_sanitize=none'], dependencies: dependency('dl'))
holding = regular + {'env': ovid_env + {'OVID_HELD_SYNC': held_sync.full_path()},
  'depends': [ovid, held_sync]}

# A row has a directory, names, a runner, the keywords of test(), and perhaps arguments.
# The name `backup long` runs backup_test.py.
rows = [
  ['gateways', ['connection_limit', 'gateway_changes', 'zmq_gateway'], plain, regular],
  ['gateways/redis', ['redis'], plain, regular + quick],
  ['gateways/redis', ['redis_applications', 'redis_differential', 'redis_tls', 'redis_waiting'],
    plain, regular],
  ['gateways/redis', ['redis_differential long'], plain,
    regular + long + {'env': ovid_env + long_env}],
  ['gateways/redis', ['redis_failover'], plain, regular + {'timeout': 600},
    ['Sentinels', 'Libraries.test_redis_py', 'Libraries.test_predis_moves_on']],
  ['gateways/redis', ['redis_failover long'], plain, regular + long + {'timeout': 600},
    'Libraries'],
  ['gateways/redis', ['scripts'], plain, regular + quick + {'depends': [ovid, foreign_lua],
    'env': ovid_env + {'OVID_FOREIGN_LUA': foreign_lua.full_path(),
      'OVID_HAS_LUA': has_scripts.to_string()}}],

  ['operator/cli', ['address', 'feed', 'help', 'library_update', 'projects', 'recording',
    'reference', 'terminal'], plain, regular + {'depends': [ovid, ovid_bench]}],
  ['operator/security', ['diagnosis', 'keys', 'mesh', 'names', 'passwords', 'replacement', 'roles',
    'rotation'], plain, regular],
  ['operator/service', ['shutdown', 'troubleshooting'], plain, regular + quick],
  ['operator/service', ['apply', 'backup', 'data_directory', 'growing', 'lifecycle', 'placement'],
    plain, regular],
  ['operator/service', ['json_snapshots'], plain, regular + nightly],
  ['operator/service', ['readme', 'service_grid'], plain, holding + quick],
  ['operator/service', ['disks', 'doctor', 'edits', 'pipes', 'replicas', 'service_file',
    'service_monitor', 'startup'], plain, holding],
  ['operator/service', ['catch_up'], plain, holding + nightly],
  ['operator/service', ['damage', 'shared_disk'], plain, regular],
  ['operator/service', ['wrong_date'], plain, regular + {'depends': [ovid, wrong_date],
    'env': ovid_env + {'OVID_WRONG_DATE': wrong_date.full_path()}}],
  ['operator/service', ['backup long'], plain,
    regular + long + {'env': ovid_env + {'OVID_BACKUP_MIB': '1024'}, 'is_parallel': false},
    'UnderLoad'],
  ['operator/service', ['full_shard'], plain,
    regular + long + {'timeout': 3600, 'is_parallel': false}],

  ['workers', ['programs'], plain, regular, ['Boxes', 'Commands']],
  ['workers', ['programs slow starts'], plain, regular + {'depends': [ovid, wrong_date],
    'env': ovid_env + {'OVID_WRONG_DATE': wrong_date.full_path()}}, 'SlowStarts'],
  ['workers', ['programs shops'], plain, regular, 'Shops'],

  ['verify', ['simulation'], plain, holding + nightly],
  ['verify', ['simulation long'], plain, regular + long + {'env': ovid_env + long_env}],
  ['faults', ['workload'], plain, {'suite': regular_system}],
]

test('faults/chaos', python, args: ['-B', files('faults/chaos.py')], kwargs: holding)
foreach mode : ['calls', 'redis', 'locks', 'hosts', 'rolling', 'changes', 'backups']
  foreach suite, seconds : {'faults': '8', 'long': '120'}
    test(f'faults/chaos @mode@ @seconds@ s', python,
      args: ['-B', files('faults/chaos.py'), mode, '--seconds', seconds],
      env: faults_env + (suite == 'long' ? long_env : {}),
      depends: [ovid, emulator], suite: suite, timeout: 600)
  endforeach
endforeach

if python_package.length() > 0
  # These use the installed package, and `@pytest.mark.nightly` moves a case to a second test.
  foreach row : [
    ['sdk/python', ['codec', 'entity_api', 'handover', 'outside', 'public_names', 'pydantic',
      'tables'] + (package_python.language_version().version_compare('>=3.12') ? ['aliases'] : []),
      quick],
    ['sdk/python', ['boxes', 'durable', 'entity_client', 'loading', 'named_modules', 'peers', 'time',
      'values', 'workflow_api']],
    ['sdk/python', ['mesh'], {'depends': [python_package, mesh_chat]}],
    ['sdk/go', ['go', 'go_module', 'go_page']],
    ['sdk/examples', ['assistant', 'chat_room', 'operator_decisions', 'readme', 'shops', 'trips']],
    ['sdk/examples', ['starter', 'tutorial'], {'timeout': 600}],
    ['sdk/examples', ['examples'], nightly],
    ['gateways/http', ['http', 'http_limits', 'http_settings', 'openapi', 'streams']],
    ['operator/applications', ['command_line', 'developing', 'environment', 'erasing',
      'failing_methods', 'finished_workflows', 'histories', 'operating_entities', 'short_retention',
      'status_page', 'status_views', 'stopping_tasks', 'table_operations', 'watch_advice',
      'workflow_operations']],
    ['operator/applications', ['distant_shards', 'versions'], nightly],
    ['workers', ['containment', 'draining', 'hooks', 'places', 'task_worker', 'tracebacks',
      'tracing', 'transfers', 'workers']],
    ['verify/python', ['assertions', 'checks', 'discards', 'entity_sim', 'mistakes', 'network',
      'scripts', 'simulate', 'stepper', 'trace']],
  ]
    settings = package + row.get(2, {})
    foreach name : row[1]
      rows += [[row[0], [name], pytest, settings, ['-m', 'not nightly']]]
      if fs.read(row[0] / name + '_test.py').contains('pytest.mark.nightly')
        rows += [[row[0], [name + ' nightly'], pytest,
          settings + nightly + {'is_parallel': name != 'discards'}, ['-m', 'nightly']]]
      endif
    endforeach
  endforeach
  test('sdk/newest_runtimes', python, args: newest_runner,
    depends: [python_package, ovid, mesh_chat], suite: 'long', timeout: 3600)

  package_long = package + long + {'env': package_env + long_env}
  installing = package_long + {'depends': installable, 'timeout': 3600}
  in_process = {'depends': python_package}
  with_two_phase = {'depends': [python_package, two_phase]}
  maelstrom = regular + {'timeout': 600}
  rows += [
    ['sdk/python', ['pip long'], pytest, installing],
    ['sdk/python', ['pydantic long'], pytest, package_long + {'suite': long_nightly}],
    ['sdk/examples', ['examples long', 'trips long'], pytest, installing],
    ['sdk/examples', ['recipes long'], pytest, installing + {'suite': long_nightly}],
    ['sdk/javascript', ['client', 'javascript', 'package'], pytest, regular],
    ['gateways/http', ['http long'], pytest, installing + {'suite': long_nightly}],
    ['workers', ['transfers long'], pytest, installing],

    ['verify/explore', ['command'], pytest, package + with_two_phase],
    ['verify/explore', ['command long'], pytest, package_long + with_two_phase, ['-k', 'published']],
    ['verify/explore', ['leads_to', 'modelling'], pytest, package + in_process + nightly],
    ['verify/explore', ['application', 'story'], pytest, package + in_process],
    ['verify/explore', ['application long'], pytest,
      package_long + in_process + {'suite': long_nightly, 'timeout': 300}, ['-k', 'defaults_find']],
    ['verify/explore', ['application_search and guide'], pytest, package + in_process,
      files('verify/explore/guide_test.py')],
    ['verify/explore', ['workflow and stopping'], pytest, package,
      files('verify/explore/stopping_test.py')],
    ['verify/explore', ['fidelity', 'limits', 'reductions', 'report', 'validation', 'variation'],
      pytest, package],
    ['verify/explore', ['reductions long'], pytest, package_long],
    ['verify/explore', ['upgrade'], pytest, package, ['-k', 'not go and not js']],
    ['verify/explore', ['upgrade of workers'], pytest, package + nightly + {'timeout': 600},
      ['-k', 'go or js']],
    ['verify/explore', ['worker'], pytest, package + nightly + {'timeout': 600}],
    ['verify/explore', ['worker long'], pytest, package_long + {'timeout': 900},
      ['-k', 'assertion or nondeterminism or hang']],

    # Only one is quick: the others start many interpreters, and some need Go or Node.js.
    ['verify/maelstrom', ['virtual_time'], pytest, maelstrom + quick],
    ['verify/maelstrom', ['agents', 'programs', 'runtimes', 'strict', 'workloads'], pytest,
      maelstrom + nightly],
    ['verify/maelstrom', ['workloads in python'], pytest, maelstrom, ['-k', 'workloads and python']],
  ]
elif get_option('b_sanitize') == 'none'
  test('sdk/python', python, suite: quick_system,
    args: ['-c', 'print("skipped: needs pybind11 and the headers of Python 3.11+"); exit(77)'])
endif

# These start first, because they would otherwise run alone at the end of their stage.
slow = ['sdk/examples/tutorial', 'sdk/go/go', 'sdk/go/go_module', 'sdk/examples/chat_room',
  'gateways/http/http', 'gateways/http/streams', 'sdk/javascript/javascript',
  'verify/explore/command', 'verify/explore/application', 'verify/explore/fidelity',
  'verify/explore/application_search and guide', 'workers/hooks', 'workers/workers',
  'operator/applications/developing', 'operator/applications/operating_entities']
foreach row : rows
  runner = row[2]
  foreach name : row[1]
    test(row[0] / name, runner[0], kwargs: row[3], priority: row[0] / name in slow ? 1 : 0,
      args: [runner[1], files(row[0] / name.split()[0] + '_test.py'), row.get(4, [])])
  endforeach
endforeach
