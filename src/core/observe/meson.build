core_observe_files = files(
  'agent_event.cpp',
  'chronicle.cpp',
  'event.cpp',
  'names.cpp',
  'stream.cpp',
  'text.cpp',
)
