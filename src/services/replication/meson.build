services_replication_files = files(
  'client_request.cpp',
  'replica.cpp',
  'replica_promises.cpp',
  'roster.cpp',
  'servant.cpp',
)
