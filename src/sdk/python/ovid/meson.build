# The modules of each subpackage. test/rules/python_imports.py has the order of the subpackages.
subpackages = {
  '_base': ['call_errors', 'coverage', 'errors', 'features', 'importing', 'named_modules',
    'ownership', 'package', 'source', 'step'],
  '_values': ['annotations', 'changes', 'codec', 'conversion', 'copying', 'defaults', 'describe',
    'json_form', 'model_keys', 'models', 'peer', 'times', 'unset'],
  '_entities': ['entity', 'entity_step', 'entity_type', 'event_loop', 'exemptions', 'fake',
    'hazards', 'hooks', 'outside', 'refusal_classes', 'signature', 'table', 'taint', 'task'],
  '_workflows': ['await_places', 'cache', 'journal', 'journal_text', 'module_variables',
    'outcomes', 'replay', 'verified_arguments', 'workflow', 'workflow_type'],
  '_applications': ['application', 'attempt', 'comparisons', 'constants', 'import_record',
    'outcome', 'own_modules', 'task_result'],
  '_clients': ['client', 'entity_client', 'gateways', 'http_connection', 'request', 'retries',
    'retry_budget', 'streams', 'transport', 'waits', 'workflow_status'],
  '_checks': ['assertions', 'declarations', 'entity_view', 'results', 'story', 'world'],
  '_agents': ['agent', 'context', 'determinism', 'durable', 'handlers', 'host', 'kind', 'replicas'],
  '_testing': ['checks', 'cluster', 'explore', 'fingerprint', 'hidden_state', 'launch', 'run',
    'sandbox', 'search', 'simulate'],
  '_worker': ['__main__', 'failure_reporter', 'handler_worker', 'previous_imports', 'task_worker',
    'test_worker'],
  '_command': ['command', 'journal_stream', 'needs', 'runtime'],
}
package_files = {
  'ovid': ['__init__.py', '__main__.py', '_api.py', '_mesh.pyi', '_native.pyi',
    '_public_modules.py', '_pytest.py', 'mesh.py', 'py.typed'],
}
foreach subpackage, modules : subpackages
  names = []
  foreach name : ['__init__'] + modules
    names += subpackage / name + '.py'
  endforeach
  package_files += {'ovid' / subpackage: names}
endforeach

# src/app/python_handover.cpp and _testing/launch.py know this path.
private_dir = 'lib/ovid/python'
# meson-python ignores the option `strip`. A lookup of a host name may outlive its node, so the
# modules are never unloaded.
module_link_args = ['-Wl,--exclude-libs,ALL,-z,nodelete',
  get_option('wheel') ? '-Wl,--strip-all' : []]
module_place = get_option('wheel') ? {'subdir': 'ovid'} : {'install_dir': private_dir / 'ovid'}
python_package += package_python.extension_module('_native', python_files,
  link_whole: libraries, link_args: module_link_args,
  dependencies: [app_dep, nlohmann_json, python_headers.as_system(), pybind11],
  install: true, kwargs: module_place)
python_package += package_python.extension_module('_mesh', python_mesh_files,
  link_with: mesh_libraries, link_args: module_link_args,
  gnu_symbol_visibility: 'inlineshidden',
  dependencies: [core_mesh_dep, threads, zmq, python_headers.as_system(), pybind11],
  install: true, kwargs: module_place)
package_sources = []
foreach directory, names : package_files
  package_sources += names
  if get_option('wheel')
    package_python.install_sources(names, subdir: directory, pure: false)
  else
    install_data(names, install_dir: private_dir / directory)
  endif
endforeach
if not get_option('wheel')
  python_package += custom_target(input: package_sources, output: 'copies.stamp', capture: true,
    build_by_default: true, command: [package_python, '-B', files('../copy_package.py'),
      meson.current_source_dir(), '@OUTDIR@', '@INPUT@'])
endif
