core_link_files = files(
  'config.cpp',
  'dialer.cpp',
  'excuse.cpp',
  'round_trip.cpp',
  'told_records.cpp',
)
