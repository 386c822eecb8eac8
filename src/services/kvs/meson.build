services_kvs_files = files(
  'key_value_store.cpp',
  'store_client.cpp',
  'store_history.cpp',
  'store_notes.cpp',
  'store_request.cpp',
)
