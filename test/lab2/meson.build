# The nodes of this build through a `process` that lies beside it; test/system/lab_tools has tests of
# python/paxos/process.
configure_file(input: 'process.in', output: 'process', configuration: {'ovid': ovid_labs.full_path()})
test('grading paxos', python,
  args: ['-B', meson.project_source_root() / 'python' / 'grading.py', '--lab', 'paxos',
    '--process', meson.current_build_dir(), '--strict', '--jobs', '4'],
  depends: ovid_labs, suite: ['system', 'quick', 'lab'], timeout: 300, priority: 1)
# The command that docs/labs/grading.md gives to students.
test('grading paxos as a student', python,
  args: ['-B', meson.project_source_root() / 'python' / 'grading.py', '--lab', 'paxos',
    '--process', meson.current_build_dir(), '--lab-timing', '--skip-extras'],
  depends: ovid_labs, suite: [regular_system, 'lab'], timeout: 900, priority: 2)
# The master of 2016 gives a node only 1 s to start, so that test runs first and alone.
foreach year, order : {'2016': {'is_parallel': false, 'priority': 3}, '2019': {'priority': 2}}
  test('grading paxos with the delays of ' + year, python,
    args: ['-B', meson.project_source_root() / 'python' / 'grading.py', '--lab', 'paxos',
      '--process', meson.current_build_dir(), '--lab-timing', '--dialect', year, '--strict',
      '--jobs', '12'],
    depends: ovid_labs, suite: [nightly_system, 'lab'], timeout: 900, kwargs: order)
endforeach
