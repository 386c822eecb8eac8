# One contract of transports (link/transport.hpp), on real sockets and in the simulator.
test('transport',
  executable('transport_test',
    'attempts_test.cpp', 'messages_test.cpp', 'nodes.cpp', 'real_stage.cpp', 'sequences.cpp',
    'sequences_test.cpp', 'simulated_stage.cpp',
    '../zeromq/ports.cpp', '../zeromq/tcp.cpp',
    override_options: test_options, link_args: test_linker, dependencies: [platform_dep, sim_dep, gtest]),
  protocol: 'gtest', suite: 'net', timeout: 300)
