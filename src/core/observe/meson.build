core_observe_files = files(
  'chronicle.cpp',
  'event.cpp',
  'stream.cpp',
  'text.cpp',
)
