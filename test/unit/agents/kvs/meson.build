unit_services += files(
  'sequence_test.cpp',
  'service_store_test.cpp',
  'store_request_test.cpp',
)

unit_keyspace = executable('unit_keyspace', 'keyspace_test.cpp', 'script_test.cpp',
  cpp_args: '-DOVID_REDIS_MANUAL="docs/reference/redis.md"',
  override_options: test_options, link_args: test_linker, link_with: kvs,
  dependencies: [core_dep, gtest])
# The case that reads the manual is a test of its own, because it belongs to another stage.
manual_case = 'CommandTable.TheManualListsIt'
without_manual = environment()
without_manual.prepend('GTEST_FILTER', '-' + manual_case)
test('unit keyspace', unit_keyspace, env: without_manual, protocol: 'gtest', suite: ['unit', 'quick'],
  timeout: 300)
test('redis manual', unit_keyspace, args: '--gtest_filter=' + manual_case,
  workdir: meson.project_source_root(), suite: ['rules', 'quick'])
