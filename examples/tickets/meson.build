project('tickets', 'cpp', default_options: ['warning_level=3'])
add_project_arguments('--std=c++23', language: 'cpp')  # Debian 12's Meson has no such cpp_std.
ovid = dependency('ovid')
executable('tickets', 'main.cpp', dependencies: ovid)
test('dispenser', executable('dispenser_test', 'dispenser_test.cpp', dependencies: ovid))
