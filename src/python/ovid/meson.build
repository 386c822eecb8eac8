package_files = [
  '__init__.py',
  '__main__.py',
  '_agent.py',
  '_application.py',
  '_attempt.py',
  '_call_errors.py',
  '_changes.py',
  '_checks.py',
  '_client.py',
  '_cluster.py',
  '_codec.py',
  '_constants.py',
  '_copying.py',
  '_coverage.py',
  '_declarations.py',
  '_describe.py',
  '_determinism.py',
  '_durable.py',
  '_entity.py',
  '_entity_client.py',
  '_entity_step.py',
  '_entity_type.py',
  '_entity_view.py',
  '_errors.py',
  '_event_loop.py',
  '_explore.py',
  '_fake.py',
  '_features.py',
  '_fingerprint.py',
  '_handler_worker.py',
  '_handlers.py',
  '_hidden_state.py',
  '_host.py',
  '_import_record.py',
  '_json_form.py',
  '_kind.py',
  '_launch.py',
  '_native.pyi',
  '_models.py',
  '_needs.py',
  '_outside.py',
  '_own_modules.py',
  '_peer.py',
  '_previous_imports.py',
  '_pytest.py',
  '_replicas.py',
  '_results.py',
  '_run.py',
  '_runtime.py',
  '_sandbox.py',
  '_search.py',
  '_signature.py',
  '_simulate.py',
  '_source.py',
  '_step.py',
  '_table.py',
  '_task.py',
  '_task_result.py',
  '_task_worker.py',
  '_test_worker.py',
  '_times.py',
  '_worker.py',
  '_world.py',
  'py.typed',
]
# src/app/python_handover.cpp and _launch.py know this path.
private_dir = 'lib/ovid/python/ovid'
python_package += package_python.extension_module('_native', python_files,
  link_whole: libraries,
  # meson-python ignores the option `strip`.
  link_args: ['-Wl,--exclude-libs,ALL', get_option('wheel') ? '-Wl,--strip-all' : []],
  dependencies: [app_dep, nlohmann_json, python_headers.as_system(), pybind11],
  install: true, kwargs: get_option('wheel') ? {'subdir': 'ovid'} : {'install_dir': private_dir})
if get_option('wheel')
  package_python.install_sources(package_files, subdir: 'ovid', pure: false)
else
  copies = []
  foreach name : package_files
    copies += custom_target(input: name, output: name, build_by_default: true,
      command: ['cp', '@INPUT@', '@OUTPUT@'], install: true, install_dir: private_dir)
  endforeach
  # The tests start thousands of interpreters with -B, and each would compile the package again.
  python_package += copies
  python_package += custom_target(output: 'bytecode.stamp', depends: copies,
    capture: true, build_by_default: true, command: [package_python, '-m', 'compileall', '-qf',
      '--invalidation-mode', 'checked-hash', '@OUTDIR@'])
endif
