entities_files = files(
  'application.cpp',
  'call.cpp',
  'host.cpp',
  'inspection.cpp',
  'kind.cpp',
  'lanes.cpp',
  'partition_calls.cpp',
  'records.cpp',
  'relay.cpp',
  'shard_step.cpp',
  'task_queue.cpp',
  'transaction.cpp',
)
