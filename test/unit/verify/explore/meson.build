test('unit explore', executable('unit_explore', 'explore_test.cpp', 'leads_to_test.cpp',
    override_options: test_options, link_args: test_linker, dependencies: [app_dep, gtest]),
  protocol: 'gtest', suite: ['sim', 'quick'], timeout: 300)
