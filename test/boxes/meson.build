# The master drives boxes of this build: in build/ as users do, elsewhere through a `process` that
# lies beside it.
boxes_options = ['--jobs', '2']
if meson.project_build_root() != meson.project_source_root() / 'build'
  configure_file(input: 'process.in', output: 'process', configuration: {'ovid': ovid.full_path()})
  boxes_options += ['--process', meson.current_build_dir()]
endif
test('grading boxes', python,
  args: ['-B', meson.project_source_root() / 'python' / 'grading.py',
    meson.current_source_dir(), boxes_options],
  depends: ovid, suite: 'system', timeout: 300)
