core_observe_files = files(
  'chronicle.cpp',
  'event.cpp',
  'names.cpp',
  'stream.cpp',
  'text.cpp',
)
