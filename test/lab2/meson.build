# The nodes of this build through a `process` that lies beside it; test/python has tests of
# python/paxos/process. Alone, because the scripts wait for no more than seconds.
configure_file(input: 'process.in', output: 'process', configuration: {'ovid': ovid.full_path()})
test('grading paxos', python,
  args: ['-B', meson.project_source_root() / 'python' / 'grading.py', '--lab', 'paxos',
    '--process', meson.current_build_dir(), '--strict', '--jobs', '8'],
  depends: ovid, suite: 'system', is_parallel: false, timeout: 300)
