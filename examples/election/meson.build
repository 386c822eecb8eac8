project('election', 'cpp', default_options: ['warning_level=3'])
add_project_arguments('--std=c++23', language: 'cpp')  # Debian 12's Meson has no such cpp_std.
executable('election', 'main.cpp', dependencies: dependency('ovid'))
