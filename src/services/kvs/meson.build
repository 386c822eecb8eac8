services_kvs_redis_files = files(
  'glob.cpp',
  'key_table.cpp',
  'redis_commands.cpp',
  'redis_transaction.cpp',
  'resp.cpp',
)
services_kvs_files = services_kvs_redis_files + files(
  'key_listing.cpp',
  'key_value_store.cpp',
  'store_client.cpp',
  'store_history.cpp',
  'store_notes.cpp',
  'store_request.cpp',
  'store_traits.cpp',
)
