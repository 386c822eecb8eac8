unit_core += files(
  'codec_test.cpp',
  'compaction_test.cpp',
  'crashes_test.cpp',
  'damage_test.cpp',
  'mark_test.cpp',
  'salvage_test.cpp',
  'group_commit_test.cpp',
  'log_test.cpp',
  'recovery_test.cpp',
  'replace_test.cpp',
  'steps_test.cpp',
  'torn_test.cpp',
)
