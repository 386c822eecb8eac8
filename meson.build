project('ovid', 'cpp',
  version: '0.9.0',
  license: 'MIT',
  meson_version: '>=1.0.0',
  default_options: [
    'optimization=2', 'debug=false', 'warning_level=3', 'b_ndebug=false',
    'strip=true',  # on installation
    'unity=on', 'unity_size=1000',  # one translation unit per target; see src/meson.build
  ])

cpp = meson.get_compiler('cpp')
if not cpp.version().version_compare(cpp.get_id() == 'gcc' ? '>=16' : '>=22')
  error('Ovid needs GCC 16 or Clang 22, or later, but the compiler is @0@ @1@. See docs/start/install.md.'
    .format(cpp.get_id(), cpp.version()))
endif
# Debian 12's Meson has no such cpp_std, and warns about the spelling -std.
add_project_arguments('--std=c++23', language: 'cpp')

# Warnings depend on the compiler and its flags, so they are errors only for the combination that
# CI tests. Deciding that here lets ./demo and ./check share a build. Opt out: -Dcpp_args=-Wno-error.
if (cpp.get_id() == 'gcc' and cpp.version() == '16.2.0' and host_machine.cpu_family() == 'x86_64'
    and get_option('optimization') == '2' and get_option('b_sanitize') == 'none'
    and get_option('cpp_args').length() == 0 and not meson.is_subproject())
  add_project_arguments('--warn-error', language: 'cpp')  # Meson warns about the spelling -Werror
endif

add_project_arguments(
  cpp.get_supported_arguments(
    '-Wshadow', '-Wconversion', '-Wold-style-cast', '-Wnon-virtual-dtor'),
  language: 'cpp')
if cpp.get_id() == 'clang'
  # It counts more as conversions than g++ does, and sources that are made of files have long strings.
  add_project_arguments('-Wno-sign-conversion', '-Wno-overlength-strings', language: 'cpp')
endif

if get_option('b_sanitize') != 'none'
  add_project_arguments('-DOVID_SANITIZED', language: 'cpp')
endif

# Leaves out what a program does not call: every page of memory counts once for each node.
add_project_arguments('-ffunction-sections', '-fdata-sections', language: 'cpp')
add_project_link_arguments('-Wl,--gc-sections', language: 'cpp')

# Unity files include their sources by absolute paths. Without them in __FILE__, every checkout
# compiles to the same objects, which ccache can then share.
add_project_arguments('-fmacro-prefix-map=' + meson.project_source_root() + '/=', language: 'cpp')

if cpp.get_id() == 'gcc'
  # Starts collecting garbage at 512 MiB instead of 128, which saves a tenth of the compile time.
  add_project_arguments('--param=ggc-min-heapsize=524288', language: 'cpp')
endif

# One error names all required packages that are missing, by their names in Debian.
mesh_only = get_option('mesh_only')
mesh_packages = {'libzmq': 'libzmq3-dev', 'cppzmq': 'cppzmq-dev', 'fmt': 'libfmt-dev'}
packages = mesh_packages
if not mesh_only
  packages += {'libxxhash': 'libxxhash-dev', 'CLI11': 'libcli11-dev',
    'nlohmann_json': 'nlohmann-json3-dev'}
  # An optional part that is explicitly enabled makes its packages required.
  foreach option, more : {'tests': {'gtest_main': 'libgtest-dev', 'expat': 'libexpat1-dev'},
      'scripts': {'lua5.1': 'liblua5.1-0-dev', 'lua5.1-cjson': 'lua-cjson-dev'},
      'python': {'pybind11': 'pybind11-dev'}}
    packages += get_option(option).enabled() ? more : {}
  endforeach
endif
found = {}
missing = []
missing_for_mesh = []
foreach name, package : packages
  found += {name: dependency(name, include_type: 'system', required: false)}
  if not found[name].found()
    missing += package
    missing_for_mesh += name in mesh_packages ? [package] : []
  endif
endforeach
if not mesh_only
  # Some distributions have only the headers of toml++, which are enough.
  tomlplusplus = dependency('tomlplusplus', method: 'pkg-config', include_type: 'system',
    required: false)
  missing += tomlplusplus.found() or cpp.has_header('toml++/toml.h') ? [] : ['libtomlplusplus-dev']
  if get_option('tests').enabled() and not cpp.find_library('rapidcheck', required: false).found()
    missing += 'librapidcheck-dev'
  endif
endif
if meson.is_subproject() and missing != missing_for_mesh
  message('Only ovid-mesh is available. The dependency ovid needs ' + ' '.join(missing))
  mesh_only = true
  missing = missing_for_mesh
endif
if missing.length() > 0
  missing += find_program('pkg-config', required: false).found() ? [] : ['pkg-config']
  error('required packages are missing. On Debian, run `sudo apt-get install ' + ' '.join(missing)
    + '`. For other systems, see docs/start/install.md.')
endif

fmt = found['fmt']
zmq = [found['libzmq'], found['cppzmq']]
if not mesh_only
  # Its header alone: the functions are compiled in.
  xxhash = found['libxxhash'].partial_dependency(compile_args: true, includes: true)
  cli11 = found['CLI11']
  nlohmann_json = found['nlohmann_json']
endif
includes = include_directories('include', 'src')
public_includes = include_directories('include')

subdir('src')
# A parent project links the libraries statically, so it builds only what it uses and installs
# nothing of Ovid.
if meson.is_subproject()
  meson.override_dependency('ovid-mesh', mesh_dep)
  if not mesh_only
    meson.override_dependency('ovid',
      declare_dependency(link_with: libraries, include_directories: public_includes))
  endif
  subdir_done()
endif
foreach name : get_option('wheel') ? [] : ['chat', 'ventilator']
  set_variable('mesh_' + name,
    executable('mesh-' + name, 'examples/mesh' / name + '.cpp', dependencies: mesh_dep))
endforeach
if mesh_only
  subdir('share')
  if get_option('tests').enabled()
    subdir('test')
  endif
  subdir_done()
endif
subdir('src/sdk/python')
if get_option('wheel')
  subdir_done()
endif
# Here and not in src, so that they are build/ovid and, beside it, build/ovid-bench.
ovid = executable('ovid', 'src/app/main.cpp', 'src/app/python_handover.cpp', cpp_args: python_args,
  link_whole: libraries, dependencies: app_dep, install: true)
ovid_labs = executable('ovid-labs', 'src/app/labs_main.cpp',
  link_whole: labs_libraries, include_directories: includes, dependencies: [fmt, threads, zmq])
ovid_bench = executable('ovid-bench', 'src/bench/main.cpp',
  link_whole: libraries, dependencies: bench_dep, install: true)
# What ./demo builds.
alias_target('program', ovid, python_package)
subdir('share')
subdir('test')
