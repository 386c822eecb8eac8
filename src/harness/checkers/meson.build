harness_checkers_files = files(
  'backup_checker.cpp',
  'cost_checker.cpp',
  'disk_copy.cpp',
  'expiry_checker.cpp',
  'group_checker.cpp',
  'inspection.cpp',
  'message_checker.cpp',
  'progress_checker.cpp',
  'redis_history.cpp',
  'redis_model.cpp',
  'salvage_checker.cpp',
  'store_copy.cpp',
)
