# The pretended next release. Only `cluster`, `kvs` and `operator` are compiled again, so the headers
# that it changes must not declare anything whose layout another library depends on.
next_headers = files(
  '../../../src/replication/cluster/machine/entry.hpp',
  '../../../src/replication/cluster/machine/machine.hpp',
  '../../../src/replication/cluster/replica/applier.hpp',
)
next_sources = custom_target('next_sources', input: 'next_release.txt',
  output: ['next_cluster.cpp', 'next_kvs.cpp', 'next_operator.cpp'], depend_files: plant,
  build_by_default: true,
  command: [python, '-B', plant, '@INPUT@', '@OUTPUT0@', next_headers, cluster_sources,
    '--', '@OUTPUT1@', kvs_files, '--', '@OUTPUT2@', operator_sources])
ovid_next = []
if get_option('long_tests')
  ovid_next = executable('ovid_next', 'next_main.cpp', next_sources,
    cpp_args: ['-w', '-include', meson.current_source_dir() / 'old_release.hpp'],
    override_options: warm + ['unity=off'], link_args: test_linker,
    dependencies: [app_dep, scripting, xxhash])
  upgrade_env = {'OVID': ovid.full_path(), 'OVID_NEXT': ovid_next.full_path()}
  test('upgrade/guide', python, args: ['-B', files('guide_test.py')], env: upgrade_env,
    depends: [ovid, ovid_next], suite: long_nightly, timeout: 600)
  test('upgrade/planted', python, args: ['-B', files('planted_test.py'), ovid_next],
    suite: planted_suites, timeout: 900)
  # Its first run builds the previous release.
  test('upgrade/previous_release', python, args: ['-B', files('previous_release_test.py')],
    env: upgrade_env, depends: [ovid, ovid_next], suite: ['long', 'upgrade'], is_parallel: false,
    timeout: 1800)
  if python_package.length() > 0
    test('upgrade/previous_application', package_python,
      args: ['-B', files('previous_application_test.py')], env: upgrade_env,
      depends: [ovid, python_package], suite: ['long', 'upgrade'], is_parallel: false, timeout: 1800)
  endif
endif

if get_option('b_sanitize') == 'none'  # otherwise there is no library
  # Its first run builds the mesh of the previous release.
  test('upgrade/previous_mesh', python, args: ['-B', files('previous_mesh_test.py')],
    env: ovid_env + member_env, depends: mesh_member, suite: ['long', 'upgrade'],
    is_parallel: false, timeout: 900)
endif

# The build directory holds the headers of the next release, which this program must not see.
formats = executable('formats', 'formats.cpp', override_options: test_options,
  implicit_include_directories: false,
  link_args: test_linker, link_with: [cluster, kvs, replication_labs], dependencies: core_dep)
test('upgrade/formats', python, args: ['-B', files('formats_test.py'), formats], suite: ['unit', 'regular'])
