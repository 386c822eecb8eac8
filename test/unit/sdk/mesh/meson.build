# With -Dmesh_only, this is the only directory of tests.
mesh_node_test = executable('mesh_node_test', 'node_test.cpp',
  '../../platform/zeromq/ports.cpp', '../../platform/zeromq/tcp.cpp',
  override_options: test_options, link_args: test_linker,
  dependencies: [mesh_dep, core_mesh_dep, zmq, gtest])
mesh_test = {'protocol': 'gtest', 'depends': mesh_ventilator, 'timeout': 300}
mesh_env = {'MESH_VENTILATOR': mesh_ventilator.full_path(),
  'TSAN_OPTIONS': 'halt_on_error=1 suppressions="@0@"'.format(
    meson.current_source_dir() / 'thread_sanitizer.txt')}
test('mesh', mesh_node_test, env: mesh_env, kwargs: mesh_test, suite: mesh_only ? 'quick' : 'net')
if not mesh_only
  test('unit mesh',
    executable('unit_mesh', 'queues_test.cpp', 'simulated_test.cpp',
      override_options: test_options, link_args: test_linker,
      dependencies: [mesh_dep, sim_dep, gtest]),
    protocol: 'gtest', suite: ['unit', 'regular'], timeout: 300)
endif
