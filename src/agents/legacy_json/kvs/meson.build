legacy_json_kvs_files = files(
  'numbered_store.cpp',
  'store_client.cpp',
  'store_history.cpp',
  'store_notes.cpp',
)
