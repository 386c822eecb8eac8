core_agent_files = files(
  'address.cpp',
  'effect.cpp',
  'event.cpp',
  'recorder.cpp',
  'state.cpp',
)
