gtest = dependency('gtest_main', include_type: 'system', required: get_option('tests'))
# RapidCheck has no file for pkg-config.
rapidcheck = meson.get_compiler('cpp').find_library('rapidcheck', required: get_option('tests'))
if not gtest.found() or not rapidcheck.found()
  gtest = dependency('', required: false)  # one without the other is of no use
  if not get_option('tests').disabled()
    warning('GoogleTest or RapidCheck is missing: the tests in C++ are left out '
      + '(later: meson setup --reconfigure).')
  endif
endif
# Properties are tried with the same cases at every run. To try others: RC_PARAMS=seed=2.
property_env = {'RC_PARAMS': 'seed=1'}
python = import('python').find_installation('python3')

# Every test runs in namespaces of its own. The suite `long` runs only with `--setup all`.
isolate = [python, '-B', meson.current_source_dir() / 'isolate.py']
add_test_setup('quick', exe_wrapper: isolate, exclude_suites: ['long', 'lint'], is_default: true)
add_test_setup('all', exe_wrapper: isolate, exclude_suites: 'lint')
long_test = {'suite': 'long', 'env': {'OVID_LONG': '1'}, 'timeout': 1800}

# Suites unit, sim and bench, by directory: no sockets, no sleeps.
unit_tests = {
  'base': [
    'bytes_test.cpp',
    'fields_test.cpp',
    'fifo_test.cpp',
    'node_set_test.cpp',
    'numbers_test.cpp',
    'random_test.cpp',
    'timers_test.cpp',
  ],
  'observe': [
    'chronicle_test.cpp',
    'event_test.cpp',
    'stream_test.cpp',
  ],
  'record': [
    'codec_test.cpp',
    'reader_test.cpp',
  ],
  'config': [
    'json_test.cpp',
    'reader_test.cpp',
  ],
  'feed': [
    'gaps_test.cpp',
    'json_test.cpp',
    'metrics_test.cpp',
    'overview_test.cpp',
    'told_test.cpp',
    'topics_test.cpp',
  ],
  'history': [
    'checker_test.cpp',
    'drawing_test.cpp',
    'jepsen_test.cpp',
    'reading_test.cpp',
  ],
  'wire': [
    'body_test.cpp',
    'envelope_test.cpp',
    'foreign_test.cpp',
    'hello_test.cpp',
    'line_splitter_test.cpp',
    'master_line_test.cpp',
  ],
  'store': [
    'codec_test.cpp',
    'crashes_test.cpp',
    'damage_test.cpp',
    'mark_test.cpp',
    'salvage_test.cpp',
    'group_commit_test.cpp',
    'log_test.cpp',
    'recovery_test.cpp',
    'replace_test.cpp',
    'steps_test.cpp',
    'torn_test.cpp',
  ],
  'link': [
    'assembly_test.cpp',
    'attempts_test.cpp',
    'config_test.cpp',
    'congestion_test.cpp',
    'detector_test.cpp',
    'dialer_test.cpp',
    'ending_test.cpp',
    'greeting_test.cpp',
    'grid.cpp',
    'held_test.cpp',
    'hostile_test.cpp',
    'outbox_test.cpp',
    'own_fault_test.cpp',
    'own_time_test.cpp',
    'path_history_test.cpp',
    'pieces_test.cpp',
    'process.cpp',
    'records_test.cpp',
    'round_trip_test.cpp',
    'silence_test.cpp',
    'told_test.cpp',
    'unreached_test.cpp',
    'window_test.cpp',
    'words.cpp',
  ],
  'kinds': [
    'chat_test.cpp',
    'counter_test.cpp',
    'echo_promises_test.cpp',
    'echo_test.cpp',
    'mutex_test.cpp',
    'terminal_test.cpp',
  ],
  'chatroom': [
    'chat_command_test.cpp',
    'chat_log_test.cpp',
    'chatroom_promises_test.cpp',
    'chatroom_test.cpp',
  ],
  'gateways': [
    'resp_session_test.cpp',
    'zmq_sessions_test.cpp',
  ],
  'kvs': [
    'sequence_test.cpp',
    'service_store_test.cpp',
    'store_request_test.cpp',
  ],
  'three_phase_commit': [
    'limits_test.cpp',
    'message_test.cpp',
    'process_test.cpp',
  ],
  'node': [
    'contract_test.cpp',
    'crash_test.cpp',
    'harness.cpp',
    'held_effects_test.cpp',
    'node_test.cpp',
    'routes_test.cpp',
    'seat_test.cpp',
    'turn_effects_test.cpp',
  ],
  'paxos': [
    'message_test.cpp',
    'order_test.cpp',
    'safety_test.cpp',
  ],
  'json': [
    'disturbed_test.cpp',
    'numbered_store_test.cpp',
    'picture_test.cpp',
    'placement_test.cpp',
    'service_test.cpp',
    'store_client_test.cpp',
    'wired_test.cpp',
  ],
  'harness': [
    'box_simulation_test.cpp',
    'redis_history_test.cpp',
    'scripted_test.cpp',
    'service_run_test.cpp',
  ],
  'app': [
    'chat_view_test.cpp',
    'conversation_test.cpp',
    'diagnosis_test.cpp',
    'doctor_command_test.cpp',
    'ephemeral_ports_test.cpp',
    'options_test.cpp',
    'seed_runs_test.cpp',
    'sim_command_test.cpp',
  ],
  'cli': [
    'arguments_test.cpp',
    'surroundings_test.cpp',
  ],
  'os': [
    'growing_memory_test.cpp',
    'resources_test.cpp',
    'tcp_table_test.cpp',
  ],
  'server': [
    'log_line_test.cpp',
    'log_writer_test.cpp',
    'node_options_test.cpp',
  ],
  'bench': [
    'frames_test.cpp',
    'load_test.cpp',
    'options_test.cpp',
    'statistics_test.cpp',
    'table_test.cpp',
  ],
  'view': [
    'causes_test.cpp',
    'diagram_test.cpp',
    'drawn_times_test.cpp',
    'exports_test.cpp',
    'sequence_test.cpp',
    'story.cpp',
  ],
  'sim': [
    'action_test.cpp',
    'agenda_test.cpp',
    'bad_disk_test.cpp',
    'campaign_test.cpp',
    'checkers_test.cpp',
    'contract_checker_test.cpp',
    'deliver_test.cpp',
    'disk_test.cpp',
    'folder_test.cpp',
    'gone_test.cpp',
    'healthy_checker_test.cpp',
    'held_crash_test.cpp',
    'held_paths_test.cpp',
    'hold_test.cpp',
    'kill_point_test.cpp',
    'poor_path_test.cpp',
    'replay_test.cpp',
    'return_test.cpp',
    'schedule_test.cpp',
    'script_test.cpp',
    'settle_test.cpp',
    'slow_disk_test.cpp',
    'stream_checker_test.cpp',
    'told_test.cpp',
    'world_test.cpp',
    'zoo_test.cpp',
  ],
}
# Directories that share a program, and thus a translation unit. Any other gets its own.
unit_program_of = {
  'base': 'core', 'link': 'core', 'node': 'core', 'store': 'core', 'wire': 'core',
  'chatroom': 'services', 'config': 'services', 'json': 'services', 'kinds': 'services',
  'gateways': 'services',
  'kvs': 'services', 'paxos': 'services', 'three_phase_commit': 'services',
  'cli': 'app', 'harness': 'app', 'os': 'app', 'server': 'app',
  'feed': 'analysis', 'history': 'analysis', 'observe': 'analysis', 'record': 'analysis',
  'view': 'analysis',
}
unit_programs = {}
foreach directory, names : gtest.found() ? unit_tests : {}
  program = unit_program_of.get(directory, directory)
  sources = unit_programs.get(program, [])
  foreach name : names
    sources += files(directory / name)
  endforeach
  unit_programs += {program: sources}
endforeach

test_options = ['optimization=0']  # compiles fastest
test_linker = cpp.get_supported_link_arguments('-fuse-ld=lld')
foreach name, sources : unit_programs
  suite = name in ['sim', 'bench'] ? name : 'unit'
  program = executable('unit_' + name, sources,
    override_options: test_options, link_args: test_linker,
    dependencies: [name == 'bench' ? bench_dep : app_dep, gtest, rapidcheck, nlohmann_json])
  test('unit ' + name, program, env: property_env, protocol: 'gtest', suite: suite, timeout: 600)
endforeach

if gtest.found()
  test('unit keyspace', executable('unit_keyspace', 'kvs/keyspace_test.cpp',
      'kvs/script_test.cpp',
      override_options: test_options, link_args: test_linker, link_with: kvs,
      cpp_args: '-DOVID_REDIS_MANUAL="@0@"'.format(meson.project_source_root() / 'docs/reference/redis.md'),
      dependencies: [core_dep, gtest]),
    protocol: 'gtest', suite: 'unit', timeout: 300)
endif

if get_option('b_sanitize') == 'none'  # neither tests what is compiled
  subdir('rules')
  subdir('python')
endif
subdir('planted')
subdir('disk')
subdir('net')
subdir('transport')
subdir('worlds')
subdir('system')
subdir('os')
subdir('library')
subdir('package')
subdir('explore')
subdir('compat')
subdir('security')
subdir('lab0')
subdir('lab1')
subdir('lab2')
subdir('boxes')
subdir('sim')
subdir('paxos')
subdir('upgrade')
subdir('cluster')
subdir('three_phase_commit')
subdir('fuzz')
subdir('faults')
subdir('operations')
subdir('deployment')
subdir('bench')
subdir('cable')
subdir('view')
subdir('text')
