# Grades the node of this build: in build/ as users do, elsewhere (the sanitizers' build)
# through a `process` that lies beside it. Alone, because the ports 3000... are the lab's.
# Four scripts at a time, in network namespaces, or one after the other where there are none.
grading_options = ['--strict', '--jobs', '4']
if meson.project_build_root() != meson.project_source_root() / 'build'
  configure_file(input: 'process.in', output: 'process', configuration: {'ovid': ovid.full_path()})
  grading_options += ['--process', meson.current_build_dir()]
endif
test('grading', python,
  args: ['-B', meson.project_source_root() / 'python' / 'grading.py', grading_options],
  depends: ovid, suite: 'system', is_parallel: false, timeout: 600)
