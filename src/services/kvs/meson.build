services_kvs_files = files(
  'glob.cpp',
  'key_listing.cpp',
  'key_table.cpp',
  'key_value_store.cpp',
  'redis_commands.cpp',
  'redis_transaction.cpp',
  'resp.cpp',
  'store_client.cpp',
  'store_history.cpp',
  'store_notes.cpp',
  'store_request.cpp',
  'store_traits.cpp',
)
