# suite net: real sockets on free ports, within one process.
if not gtest.found()
  subdir_done()
endif
net_tests = executable('net_tests',
  'accepted_peers_test.cpp',
  'answers_test.cpp',
  'browser_test.cpp',
  'connections_test.cpp',
  'feed_test.cpp',
  'grid.cpp',
  'hostile_mesh_test.cpp',
  'io_thread_test.cpp',
  'master_door_test.cpp',
  'mesh_test.cpp',
  'operator_test.cpp',
  'portions_test.cpp',
  'ports.cpp',
  'replay_test.cpp',
  'stranger.cpp',
  'tcp.cpp',
  'unread_replies_test.cpp',
  override_options: test_options, link_args: test_linker, dependencies: [app_dep, gtest])
test('net', net_tests, protocol: 'gtest', suite: 'net', timeout: 120)
