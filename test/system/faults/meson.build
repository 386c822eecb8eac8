# suite faults: real nodes, and faults of processes, machines and networks. The seed is 1, except
# in the long forms and in ./check --all. To repeat the random choices of an earlier run:
#   OVID_SEED=7 meson test -C build --setup regular 'faults/connections' --verbose

# Part of the network, not of what is tested: always as fast as it can be.
emulator = executable('emulator', 'emulator.cpp', dependencies: [cli11, fmt],
  override_options: ['optimization=2', 'b_sanitize=none'])
faults_env = ovid_env + {'EMULATOR': emulator.full_path()}

# Keeps what a node has synced; see the file.
unsynced = shared_module('unsynced', 'unsynced.cpp',
  override_options: ['b_sanitize=none', 'b_lundef=true'])
faults_env += {'UNSYNCED': unsynced.full_path()}

foreach name : ['account', 'relay', 'connections', 'kills', 'stop', 'veth', 'vanish',
    'handshakes', 'oneself', 'emulator', 'paths', 'strangers', 'store_kills', 'store_disks']
  test('faults/' + name, python, args: ['-B', files(name + '_test.py'), '-v'],
    env: faults_env, depends: [ovid, emulator, unsynced], timeout: 180,
    suite: name in ['account', 'relay', 'emulator', 'paths'] ? ['faults', 'nightly'] : 'faults')
endforeach

# The long forms use the default failure timeout, so they run alone.
foreach name : ['connections', 'kills', 'stop', 'busy', 'veth', 'vanish', 'handshakes', 'paths',
    'strangers', 'store_kills', 'store_disks']
  test('faults/' + name + ' long', python, args: ['-B', files(name + '_test.py'), '-v'],
    depends: [ovid, emulator, unsynced], is_parallel: false,
    kwargs: long_test + {'env': faults_env + long_test['env']})
endforeach

# The suite must detect planted bugs, as the simulator must in test/sim/core.
planted_node = custom_target('planted_node.cpp',
  input: ['planted.txt', core_sources, platform_sources], output: 'planted_node.cpp',
  depend_files: plant, command: [plant_command, core_sources, platform_sources],
  build_by_default: true)
if get_option('long_tests')
  # Fully optimized, because a benchmark compares it with ovid.
  ovid_planted = executable('ovid_planted', 'planted_main.cpp', planted_node,
    kwargs: planted_settings + {'override_options': []})
  test('faults/planted', python, args: ['-B', files('planted_test.py'), ovid_planted],
    env: faults_env, depends: unsynced, suite: planted_suites, timeout: 600)
endif
