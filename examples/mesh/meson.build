project('mesh-examples', 'cpp', default_options: ['buildtype=release'])
add_project_arguments('--std=c++23', language: 'cpp')  # Debian 12's Meson has no such cpp_std.
# This takes the installed library, or else a checkout of Ovid in subprojects/ovid.
mesh = dependency('ovid-mesh', fallback: 'ovid')
executable('mesh-chat', 'chat.cpp', dependencies: mesh)
executable('mesh-ventilator', 'ventilator.cpp', dependencies: mesh)
