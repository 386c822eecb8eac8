# suite faults: real nodes, and faults of processes, machines and networks. One test runs at a time,
# because the tests measure durations. By default the tests are short. To run them at full length,
# or with the random choices of an earlier run:
#   OVID_LONG=1 meson test -C build --suite faults -t 10 --verbose
#   OVID_SEED=7 meson test -C build 'faults connections' --verbose
faults_env = environment()
faults_env.set('OVID', ovid.full_path())
faults_env.set('OVID_SANITIZED', get_option('b_sanitize') == 'none' ? '0' : '1')
faults_env.set('PYTHONPATH', meson.current_source_dir() / '..' / 'system')

# Part of the network, not of what is tested: always as fast as it can be.
emulator = executable('emulator', 'emulator.cpp', dependencies: [cli11, fmt],
  override_options: ['optimization=2', 'b_sanitize=none'])
faults_env.set('EMULATOR', emulator.full_path())

# Keeps what a node has synced; see the file.
unsynced = shared_module('unsynced', 'unsynced.cpp',
  override_options: ['b_sanitize=none', 'b_lundef=true'])
faults_env.set('UNSYNCED', unsynced.full_path())

foreach name : ['account', 'relay', 'connections', 'kills', 'stop', 'busy', 'veth', 'vanish',
    'handshakes', 'oneself', 'emulator', 'paths', 'strangers', 'store_kills', 'store_disks']
  test('faults ' + name, python, args: ['-B', files(name + '_test.py')],
    env: faults_env, depends: [ovid, emulator, unsynced], suite: 'faults', timeout: 180, is_parallel: false)
endforeach

# Tests of the suite itself: it must detect planted bugs, as in test/sim/mutants.
if get_option('b_sanitize') == 'none'
  planted = []
  foreach bug, planted_in : {
      'forgotten': 'core/link/link.cpp', 'lost': 'core/link/link.cpp', 'stale': 'core/link/link.cpp',
      'swallowed': 'core/link/link.cpp', 'unlocked': 'drivers/disk/folder.cpp', 'unsynced': 'drivers/disk/writer.cpp'}
    source = custom_target('planted_' + bug + '.cpp',
      input: ['planted' / bug + '.txt', '../../src' / planted_in],
      output: 'planted_' + bug + '.cpp', depend_files: '../sim/mutants/generate.py',
      command: [python, '-B', files('../sim/mutants/generate.py'), '@INPUT@', '@OUTPUT@'])
    planted += executable('planted_' + bug, '../../src/app/main.cpp', source,
      cpp_args: '-w', override_options: ['optimization=1', 'debug=false', 'werror=false'],
      link_args: test_linker, dependencies: app_dep)
  endforeach
  test('faults planted', python,
    args: ['-B', files('planted_test.py'), meson.current_build_dir()],
    env: faults_env, depends: [planted, unsynced], suite: 'faults', timeout: 180, is_parallel: false)
endif
