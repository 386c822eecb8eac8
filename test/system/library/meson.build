# suite system: what `meson install` gives to projects with agents or nodes of their own.
if get_option('b_sanitize') == 'none'
  test('library/tutorial', python, args: ['-B', files('tutorial_test.py')],
    env: {'OVID_BUILD': meson.project_build_root()}, depends: installable,
    suite: nightly_system, timeout: 300)
  foreach name, case : {'examples': 'ExamplesTest', 'installed': 'InstalledTest',
      'packages': 'PackageTest', 'from source': 'FromSourceTest'}
    test('library/mesh ' + name, python, args: ['-B', files('mesh_test.py'), case],
      env: {'OVID_BUILD': meson.project_build_root()}, timeout: 900,
      depends: [ovid_labs, mesh_chat, mesh_ventilator, name == 'installed' ? installable : []],
      suite: name == 'from source' ? long_nightly : regular_system)
  endforeach
endif
