analysis_feed_files = files(
  'json.cpp',
  'metrics.cpp',
  'overview.cpp',
  'told.cpp',
  'topics.cpp',
)
