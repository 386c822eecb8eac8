legacy_json_replication_files = files(
  'client_request.cpp',
  'compactor.cpp',
  'replica.cpp',
  'replica_promises.cpp',
  'roster.cpp',
  'servant.cpp',
  'snapshot_message.cpp',
  'snapshot_pieces.cpp',
)
