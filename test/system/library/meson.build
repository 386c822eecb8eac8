# suite system: what `meson install` gives to projects with agents or nodes of their own.
if get_option('b_sanitize') == 'none'
  test('library/tutorial', python, args: ['-B', files('tutorial_test.py')],
    env: {'OVID_BUILD': meson.project_build_root()}, depends: installable,
    suite: nightly_system, timeout: 300)
  foreach name, case : {'examples': 'ExamplesTest', 'installed': 'InstalledTest',
      'packages': 'PackageTest', 'ventilator': 'VentilatorTest', 'from source': 'FromSourceTest'}
    test('library/mesh ' + name, python, args: ['-B', files('mesh_test.py'), case],
      env: {'OVID_BUILD': meson.project_build_root()}, timeout: 900,
      depends: [ovid_labs, mesh_chat, mesh_ventilator, name == 'installed' ? installable : []],
      suite: name == 'from source' ? long_nightly : regular_system)
  endforeach

  with_libovid_mesh = {'include_directories': public_includes, 'link_with': libovid_mesh}
  mesh_member = executable('mesh_member', 'member.cpp', kwargs: with_libovid_mesh,
    override_options: test_options)
  member_env = {'MESH_MEMBER': mesh_member.full_path()}

  plugin_host = executable('plugin_host', 'plugin_host.cpp', dependencies: dependency('dl'),
    override_options: test_options)
  plugin_shared = shared_module('plugin_shared', 'plugin.cpp', kwargs: with_libovid_mesh)
  plugin_static = shared_module('plugin_static', 'plugin.cpp', dependencies: mesh_dep)
  test('library/plugin', python, args: ['-B', files('plugin_test.py')],
    env: member_env + {'PLUGIN_HOST': plugin_host.full_path(),
      'PLUGIN_SHARED': plugin_shared.full_path(), 'PLUGIN_STATIC': plugin_static.full_path()},
    depends: [mesh_member, plugin_host, plugin_shared, plugin_static], suite: regular_system,
    timeout: 300)

  mesh_process = executable('mesh_process', 'process.cpp', kwargs: with_libovid_mesh,
    dependencies: threads, override_options: test_options)
  test('library/process', python, args: ['-B', files('process_test.py')],
    env: member_env + {'MESH_PROCESS': mesh_process.full_path()},
    depends: [mesh_member, mesh_process], suite: regular_system, timeout: 300)

  test('library/hosts', python, args: ['-B', files('hosts_test.py')], env: member_env,
    depends: mesh_member, suite: regular_system, timeout: 300)
  test('library/hosts long', python, args: ['-B', files('hosts_test.py'), 'PartitionTest'],
    depends: mesh_member, is_parallel: false, kwargs: long_test + {'env': member_env + long_env})
endif
