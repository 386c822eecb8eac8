sim_faults_files = files(
  'action.cpp',
  'fault_injector.cpp',
  'kill_point.cpp',
  'outsiders.cpp',
  'quiet.cpp',
  'schedule.cpp',
  'script.cpp',
  'sequence.cpp',
  'troubles.cpp',
)
