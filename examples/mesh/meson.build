project('mesh-examples', 'cpp', default_options: ['cpp_std=c++20', 'buildtype=release'])
# This takes the installed library, or else a checkout of Ovid in subprojects/ovid.
mesh = dependency('ovid-mesh', fallback: 'ovid')
executable('mesh-chat', 'chat.cpp', dependencies: mesh)
executable('mesh-ventilator', 'ventilator.cpp', dependencies: mesh)
