maelstrom_workloads_files = files(
  'basic.cpp',
  'counter.cpp',
  'kafka.cpp',
  'lin_kv.cpp',
  'log_checker.cpp',
  'set.cpp',
  'txn.cpp',
)
