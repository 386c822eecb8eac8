# Real files in folders of their own, within one process.
test('disk',
  executable('disk_tests',
    'durable_log_test.cpp', 'folder_test.cpp', 'tape_test.cpp', 'writer_test.cpp',
    override_options: test_options, link_args: test_linker, dependencies: [platform_dep, gtest]),
  protocol: 'gtest', suite: ['system', 'quick'], timeout: 60)
