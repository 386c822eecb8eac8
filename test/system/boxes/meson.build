# The master drives boxes of this build through a generated `process`, so that no build is started.
configure_file(input: 'process.in', output: 'process', configuration: {'ovid': ovid.full_path()})
test('boxes', python,
  args: ['-B', meson.project_source_root() / 'python' / 'grading.py',
    meson.current_source_dir(), '--process', meson.current_build_dir(), '--jobs', '2'],
  depends: ovid, suite: regular_system, timeout: 300)
