kvs_files = files(
  'glob.cpp',
  'key_listing.cpp',
  'key_table.cpp',
  'key_value_store.cpp',
  'redis_commands.cpp',
  'resp.cpp',
  'sequence.cpp',
  'store_request.cpp',
  'transaction.cpp',
)
