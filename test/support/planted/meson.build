# Mutation testing; see docs/internals/tests.md. A generated source must contain all sources of the
# libraries that it replaces, so that the linker takes nothing from them.
plant = files('plant.py')
plant_command = [python, '-B', plant, '@INPUT0@', '@OUTPUT@']
planted_settings = {
  'cpp_args': '-w',
  'override_options': warm,
  'link_args': test_linker,
  'dependencies': [app_dep, nlohmann_json, scripting, xxhash],
}
planted_search = static_library('planted_search', 'planted.cpp',
  override_options: test_options, dependencies: core_dep, build_by_default: false)
test('plant', python, args: ['-B', files('plant_test.py')], suite: ['rules', 'regular'])
