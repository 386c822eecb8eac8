compat_json_kvs_files = files(
  'store_client.cpp',
  'store_history.cpp',
  'store_notes.cpp',
)
