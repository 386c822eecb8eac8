cluster_replica_files = files(
  'applier.cpp',
  'election.cpp',
  'log_tail.cpp',
  'read_queue.cpp',
  'replica.cpp',
  'replica_store.cpp',
  'slot_move.cpp',
  'salvaged_log.cpp',
  'term.cpp',
  'transfer.cpp',
  'transfer_budget.cpp',
  'transmitter.cpp',
)
