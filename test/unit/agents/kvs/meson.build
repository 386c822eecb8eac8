unit_services += files(
  'sequence_test.cpp',
  'service_store_test.cpp',
  'store_request_test.cpp',
)

test('unit keyspace', executable('unit_keyspace', 'keyspace_test.cpp', 'script_test.cpp',
    override_options: test_options, link_args: test_linker, link_with: kvs,
    cpp_args: '-DOVID_REDIS_MANUAL="@0@"'.format(meson.project_source_root() / 'docs/reference/redis.md'),
    dependencies: [core_dep, gtest]),
  protocol: 'gtest', suite: ['unit', 'quick'], timeout: 300)
