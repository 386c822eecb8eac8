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
  mesh_scenarios = files('programs.cpp', 'scenarios.cpp', 'world.cpp')
  unit_mesh = executable('unit_mesh', 'membership_test.cpp', 'queues_test.cpp',
    'simulated_test.cpp', mesh_scenarios,
    override_options: test_options, link_args: test_linker,
    dependencies: [mesh_dep, sim_dep, gtest])
  test('unit mesh', unit_mesh, protocol: 'gtest', suite: ['unit', 'regular'], timeout: 300)
  test('unit mesh long', unit_mesh, protocol: 'gtest', kwargs: long_test)

  planted_mesh = custom_target('planted_mesh.cpp',
    input: ['planted.txt', core_mesh_sources, sdk_mesh_files], output: 'planted_mesh.cpp',
    depend_files: plant, command: [plant_command, core_mesh_sources, sdk_mesh_files],
    build_by_default: true)
  if get_option('long_tests')
    test('mesh planted',
      executable('mesh_planted', 'planted_test.cpp', mesh_scenarios, planted_mesh,
        link_with: planted_search, kwargs: planted_settings),
      kwargs: long_planted_test)
  endif
endif
