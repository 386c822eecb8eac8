kvs_files = files(
  'collection.cpp',
  'command.cpp',
  'consumer_group_commands.cpp',
  'database_commands.cpp',
  'expiry_commands.cpp',
  'first_level.cpp',
  'floats.cpp',
  'glob.cpp',
  'hash_commands.cpp',
  'key_commands.cpp',
  'key_listing.cpp',
  'key_slot.cpp',
  'key_table.cpp',
  'key_value_store.cpp',
  'keyspace.cpp',
  'list_commands.cpp',
  'packed.cpp',
  'pubsub.cpp',
  'readable_resp.cpp',
  'redis_commands.cpp',
  'resp.cpp',
  'salvage.cpp',
  'script.cpp',
  'script_cache.cpp',
  'set_algebra.cpp',
  'set_commands.cpp',
  'sha1.cpp',
  'sorted_set_commands.cpp',
  'store_request.cpp',
  'stream.cpp',
  'stream_commands.cpp',
  'string_commands.cpp',
  'transaction.cpp',
  'watch_tokens.cpp',
)

# Every target that compiles kvs_files depends on `scripting`.
scripts_option = get_option('scripts').require(cpp.sizeof('void*') == 8,
  error_message: 'scripts need a 64-bit system')
lua = dependency('lua5.1', include_type: 'system', required: scripts_option)
cjson = dependency('lua5.1-cjson', include_type: 'system', required: scripts_option)
has_scripts = lua.found() and cjson.found()
scripting = declare_dependency()
if has_scripts
  # A fused multiply-add would change the results of lua/portable_math.cpp.
  scripting = declare_dependency(compile_args: ['-DOVID_HAS_LUA', '-ffp-contract=off'],
    dependencies: [lua, cjson])
  kvs_files += files(
    'lua/arena.cpp',
    'lua/bit.cpp',
    'lua/cmsgpack.cpp',
    'lua/internals.cpp',
    'lua/interpreter.cpp',
    'lua/json_size.cpp',
    'lua/libraries.cpp',
    'lua/meter.cpp',
    'lua/pattern_cost.cpp',
    'lua/portable_math.cpp',
    'lua/power_operators.cpp',
    'lua/replies.cpp',
    'lua/struct.cpp',
  )
endif
