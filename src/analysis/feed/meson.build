# The program ovid-labs needs only these.
analysis_feed_event_files = files(
  'json.cpp',
  'told.cpp',
  'topics.cpp',
)
analysis_feed_files = files(
  'metrics.cpp',
  'overview.cpp',
)
