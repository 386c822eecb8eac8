# The nodes of this build through a `process` that lies beside it; test/system/lab_tools has tests of
# python/paxos/process.
configure_file(input: 'process.in', output: 'process', configuration: {'ovid': ovid_labs.full_path()})
test('grading paxos', python,
  args: ['-B', meson.project_source_root() / 'python' / 'grading.py', '--lab', 'paxos',
    '--process', meson.current_build_dir(), '--strict', '--jobs', '4'],
  depends: ovid_labs, suite: ['system', 'quick', 'lab'], timeout: 300, priority: 1)
