cluster_machine_files = files(
  'call_table.cpp',
  'channels.cpp',
  'failure_streaks.cpp',
  'group_clock.cpp',
  'instance.cpp',
  'machine.cpp',
  'quarantine.cpp',
  'tracer.cpp',
  'wiring.cpp',
)
