# libovid-mesh needs only these.
analysis_feed_writer_files = files(
  'json.cpp',
  'topics.cpp',
)
# The program ovid-labs also needs these.
analysis_feed_event_files = files(
  'told.cpp',
)
analysis_feed_files = files(
  'metrics.cpp',
  'overview.cpp',
)
