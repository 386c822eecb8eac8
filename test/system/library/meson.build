# suite system: what `meson install` gives to projects with agents of their own.
if get_option('b_sanitize') == 'none'
  test('tutorial', python, args: ['-B', files('tutorial_test.py')],
    env: {'OVID_BUILD': meson.project_build_root()},
    depends: [libovid, libovid_mesh, ovid, ovid_bench, python_package],
    suite: nightly_system, timeout: 300)
endif
