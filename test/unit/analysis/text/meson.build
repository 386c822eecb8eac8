# Any bytes give valid output in every format. Expat is the judge of XML.
expat = dependency('expat', include_type: 'system', required: get_option('tests'))
if expat.found()
  test('unit text',
    executable('unit_text', 'writers_test.cpp',
      override_options: test_options, link_args: test_linker,
      dependencies: [app_dep, expat, gtest, nlohmann_json, rapidcheck]),
    env: property_env, protocol: 'gtest', suite: ['unit', 'quick'], timeout: 300)
endif
