kvs_redis_files = files(
  'glob.cpp',
  'key_table.cpp',
  'redis_commands.cpp',
  'resp.cpp',
  'transaction.cpp',
)
kvs_files = kvs_redis_files + files(
  'key_listing.cpp',
  'key_value_store.cpp',
  'store_request.cpp',
  'store_traits.cpp',
)
