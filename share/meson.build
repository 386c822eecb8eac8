# What `meson install` puts into place besides the programs.

# The shared libraries, with their files for pkg-config and CMake. A library with sanitizers would
# force them on all its users, so such a build has none.
install_headers('../include/ovid/mesh.hpp', subdir: 'ovid')
published = {'ovid-mesh': {'parts': mesh_libraries, 'target': 'ovid::mesh', 'standard': 17,
  'description': 'Reliable, ordered messages among up to 1000 nodes, over ZeroMQ'}}
if not mesh_only
  published += {'ovid': {'parts': libraries, 'target': 'ovid::ovid', 'standard': 20,
    'description': 'Agents for distributed systems, on ZeroMQ or simulated'}}
endif

version = meson.project_version().split('.')
# Before version 1.0, each minor version may change the ABI.
soversion = '.'.join(version[0], version[1])
foreach name, each : get_option('b_sanitize') == 'none' ? published : {}
  symbols = meson.current_source_dir() / 'lib' + name + '.map'
  # Debuggers get the names of functions but not their lines, which would make linking much slower.
  # The resolver's detached threads may outlive a plugin, so dlclose() must leave their code mapped.
  set_variable('lib' + name.underscorify(), shared_library(name,
    link_whole: each['parts'],
    link_args: ['-Xlinker', '--version-script=' + symbols, '-Wl,--strip-debug,-z,nodelete'],
    link_depends: symbols, version: meson.project_version(), soversion: soversion, install: true))
  # The flags are plain text, so that programs do not need the libraries' own dependencies.
  import('pkgconfig').generate(name: name,
    description: '@0@ (C++@1@)'.format(each['description'], each['standard']),
    libraries: ['-L${libdir}', '-l' + name])
  foreach file : ['config', 'config-version']
    configure_file(input: file + '.cmake.in', output: name + '-' + file + '.cmake',
      configuration: {'name': name, 'target': each['target'], 'version': meson.project_version(),
        'soversion': soversion, 'standard': each['standard'],
        'libdir': get_option('prefix') / get_option('libdir'),
        'includedir': get_option('prefix') / get_option('includedir')},
      install_dir: get_option('libdir') / 'cmake' / name)
  endforeach
endforeach
if mesh_only
  subdir_done()
endif

# What projects with agents of their own include (docs/reference/library.md), and what that
# includes. All other headers are internal: test/rules/public_headers.py.
public_headers = {
  'agent': ['address', 'agent', 'describe', 'discard_counter', 'effect', 'effects', 'event',
            'explore', 'invariants', 'liveness', 'peers', 'promises', 'recorder', 'state'],
  'app': ['agent_kinds', 'program'],
  'base': ['bytes', 'end_cause', 'ids', 'severity', 'time', 'virtual_id'],
  'config': ['agent_type', 'attributes', 'configuration'],
}
foreach layer, names : public_headers
  foreach name : names
    install_headers('../include/ovid' / layer / name + '.hpp', subdir: 'ovid' / layer)
  endforeach
endforeach

if get_option('b_sanitize') == 'none'
  installable = [ovid, ovid_bench, libovid, libovid_mesh, python_package]
  alias_target('installable', installable)
endif

# Manual pages are made of what the programs say with --help, when they are installed.
help2man = find_program('help2man', required: false)
if help2man.found()
  meson.add_install_script('manual_pages.py', help2man, get_option('mandir'),
    ovid.full_path(), ovid_bench.full_path())
endif

completions = get_option('datadir') / 'bash-completion' / 'completions'
install_data('ovid.bash', rename: 'ovid', install_dir: completions)
install_symlink('ovid-bench', pointing_to: 'ovid', install_dir: completions)

install_data('ovid.rules.yml', install_dir: get_option('datadir') / 'ovid')
