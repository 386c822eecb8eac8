# Grades this build's node through a generated `process`, so that no test starts a build. The
# scripts run four at a time in network namespaces, or sequentially if those are unavailable. They
# mostly wait, so they start early.
configure_file(input: 'process.in', output: 'process', configuration: {'ovid': ovid_labs.full_path()})
test('grading', python,
  args: ['-B', meson.project_source_root() / 'python' / 'grading.py',
    '--process', meson.current_build_dir(), '--strict', '--jobs', '4'],
  depends: ovid_labs, suite: ['system', 'quick', 'lab'], timeout: 600, priority: 1)
# The command that docs/labs/grading.md gives to students.
test('grading as a student', python,
  args: ['-B', meson.project_source_root() / 'python' / 'grading.py', '--lab', 'chatroom',
    '--process', meson.current_build_dir(), '--lab-timing', '--skip-extras'],
  depends: ovid_labs, suite: [regular_system, 'lab'], timeout: 900, priority: 2)
