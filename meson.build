project('ovid', 'cpp',
  version: '0.1.0',
  license: 'MIT',
  meson_version: '>=1.0.0',
  # Warnings are errors only if ./check has asked for it (-Dwerror=true), because they depend on the
  # compiler and its flags.
  default_options: [
    'cpp_std=c++20', 'buildtype=debugoptimized', 'warning_level=3', 'b_ndebug=false',
    'strip=true',  # what is installed
    # Twelve sources at a time: most of the time to compile goes into headers that all of them share.
    'unity=on', 'unity_size=12',
  ])

add_project_arguments(
  meson.get_compiler('cpp').get_supported_arguments(
    '-Wshadow', '-Wconversion', '-Wold-style-cast', '-Wnon-virtual-dtor'),
  language: 'cpp')
if meson.get_compiler('cpp').get_id() == 'clang'
  # It counts more as conversions than g++ does, and sources that are made of files have long strings.
  add_project_arguments('-Wno-sign-conversion', '-Wno-overlength-strings', language: 'cpp')
endif

# Leaves out what a program does not call: every page of memory counts once for each node.
add_project_arguments('-ffunction-sections', '-fdata-sections', language: 'cpp')
add_project_link_arguments('-Wl,--gc-sections', language: 'cpp')

fmt = dependency('fmt', include_type: 'system')
# Its header alone: the functions are compiled in.
xxhash = dependency('libxxhash', include_type: 'system').partial_dependency(
  compile_args: true, includes: true)
zmq = [
  dependency('libzmq', include_type: 'system'),
  dependency('cppzmq', include_type: 'system'),
]
includes = include_directories('include', 'src')

subdir('src')
# Here and not in src, so that they are build/ovid and, beside it, build/ovid-bench.
ovid = executable('ovid', 'src/app/main.cpp', dependencies: app_dep, install: true)
ovid_bench = executable('ovid-bench', 'src/bench/main.cpp', dependencies: bench_dep, install: true)
subdir('share')
subdir('test')
