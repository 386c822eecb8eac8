project('election', 'cpp', default_options: ['cpp_std=c++20', 'warning_level=3'])
executable('election', 'main.cpp', dependencies: dependency('ovid'))
