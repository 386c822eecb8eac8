# What `meson install` puts into place besides the programs and the headers.

# What projects with agents of their own include (docs/reference/library.md), and what that
# includes. All other headers are internal: test/rules/public_headers.py.
public_headers = {
  'agent': ['address', 'agent', 'describe', 'effect', 'effects', 'event', 'explore', 'invariants',
            'liveness', 'peers', 'promises', 'recorder', 'state'],
  'app': ['agent_kinds', 'program'],
  'base': ['bytes', 'end_cause', 'ids', 'severity', 'time', 'virtual_id'],
  'config': ['agent_type', 'attributes', 'configuration'],
}
foreach layer, names : public_headers
  foreach name : names
    install_headers('../include/ovid' / layer / name + '.hpp', subdir: 'ovid' / layer)
  endforeach
endforeach

# The library for agents in projects of their own (docs/reference/library.md). Debuggers know the
# names of its functions, but not their lines: to link those would take several times as long. A
# library with sanitizers would force them on all who use it, so there is none.
if get_option('b_sanitize') == 'none'
  symbols = meson.current_source_dir() / 'libovid.map'
  version = meson.project_version().split('.')
  libovid = shared_library('ovid',
    link_whole: libraries,
    link_args: ['-Xlinker', '--version-script=' + symbols, '-Wl,--strip-debug'],
    link_depends: symbols,
    version: meson.project_version(),
    # Before version 1.0 each minor version may break programs.
    soversion: '.'.join(version[0], version[1]),
    install: true)
  alias_target('installable', ovid, ovid_bench, libovid, python_package)
  # Plain texts, so that programs do not need what libovid itself is made with.
  import('pkgconfig').generate(
    name: 'ovid',
    description: 'Agents for distributed systems, on ZeroMQ or simulated',
    libraries: ['-L${libdir}', '-lovid'])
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
