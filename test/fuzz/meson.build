# suite fuzz: every target runs over its corpus, with any compiler. With libFuzzer, the
# same sources also make fuzzers; see run.
fuzz_targets = {
  'cluster': files('cluster_fuzz.cpp'),
  'commands': files('commands_fuzz.cpp'),
  'config': files('config_fuzz.cpp'),
  'frame': files('frame_fuzz.cpp'),
  'http': files('http_fuzz.cpp'),
  'lines': files('lines_fuzz.cpp'),
  'link': files('link_account.cpp', 'link_fuzz.cpp', 'link_honest.cpp', 'link_network.cpp',
    'link_node.cpp', 'link_promises.cpp', 'link_world.cpp'),
  'resp': files('resp_fuzz.cpp'),
  'store': files('store_fuzz.cpp'),
}
foreach target, sources : fuzz_targets
  test('fuzz corpus ' + target,
    executable('replay_' + target, sources, 'replay.cpp', link_args: test_linker,
      override_options: test_options, dependencies: [app_dep, nlohmann_json]),
    args: meson.current_source_dir() / 'corpus' / target, suite: 'fuzz', timeout: 120)
endforeach
test('fuzz seeds', python, args: ['-B', files('corpus.py'), '--check'], suite: 'fuzz')

# ./check passes --seconds. The fuzzers are built in build-fuzz; without clang the test
# is skipped.
test('fuzzers', python, args: ['-B', files('run')],
  suite: ['long', 'timed'], is_parallel: false, timeout: 0)

if meson.get_compiler('cpp').get_id() == 'clang'
  fuzz_args = ['-fsanitize=fuzzer-no-link', '-fno-sanitize-recover=all']
  fuzz_core = static_library('fuzz_core', core_sources, config_files, config_address_files,
    legacy_json_config_files, labs_chatroom_files, cpp_args: fuzz_args,
    include_directories: includes, dependencies: [fmt, xxhash, nlohmann_json],
    build_by_default: false)
  fuzz_redis = static_library('fuzz_redis', gateways_protocol_files, kvs_files,
    cpp_args: fuzz_args, include_directories: includes, dependencies: [fmt, scripting],
    build_by_default: false)
  fuzz_web = static_library('fuzz_web', gateways_http_files, entities_files,
    cpp_args: [fuzz_args, http_args], include_directories: includes,
    dependencies: [fmt, nlohmann_json], build_by_default: false)
  fuzz_replication = static_library('fuzz_replication', cluster_sources, paxos_files,
    cpp_args: fuzz_args, include_directories: includes, dependencies: fmt, build_by_default: false)
  # The simulated network and disk are compiled without coverage instrumentation: the fuzzers
  # explore the links and the store, not their surroundings.
  fuzz_sim = static_library('fuzz_sim', sim_network_files,
    meson.project_source_root() / 'src/verify/sim/folder.cpp',
    include_directories: includes, dependencies: fmt, build_by_default: false)
  foreach target, sources : fuzz_targets
    executable('fuzz_' + target, sources, cpp_args: fuzz_args, link_args: '-fsanitize=fuzzer',
      link_with: [fuzz_sim, fuzz_redis, fuzz_web, fuzz_replication, fuzz_core],
      include_directories: includes,
      dependencies: [fmt, nlohmann_json], build_by_default: false)
  endforeach
endif
