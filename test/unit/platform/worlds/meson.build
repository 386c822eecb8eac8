# One agent on real sockets and in the simulator.
worlds_test = executable('worlds_test',
  'crashes_test.cpp', 'farewell_test.cpp', 'player.cpp', 'real_stage.cpp',
  'simulated_stage.cpp', 'worlds_test.cpp',
  '../zeromq/ports.cpp', '../zeromq/tcp.cpp',
  override_options: test_options, link_args: test_linker, dependencies: [bench_dep, gtest])
test('worlds', worlds_test, protocol: 'gtest', suite: 'net', timeout: 180)
test('worlds long', worlds_test, env: {'OVID_LONG': '1'}, protocol: 'gtest', suite: 'long',
  timeout: 600, is_parallel: false)
