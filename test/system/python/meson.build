# The Python package, as built in src/sdk/python.
if python_package.length() > 0
  package_env = {
    'OVID_BUILD': meson.project_build_root(),
    'PYTHONPATH': meson.project_build_root() / 'src/python',
  }
  package_runner = ['-B', files('run.py')]
  foreach name : ['boxes', 'checks', 'codec', 'containment', 'developing', 'draining', 'durable',
      'chat_room', 'discards', 'distant_shards',
      'entity_api', 'entity_client', 'entity_sim', 'environment',
      'examples', 'failing_methods', 'go', 'go_module', 'go_page', 'handover',
      'http', 'http_limits', 'http_settings', 'loading', 'mistakes',
      'network', 'openapi', 'operating_entities', 'peers', 'readme', 'scripts', 'shops', 'simulate',
      'outside', 'public_names', 'pydantic', 'status_page', 'stepper', 'table_operations', 'tables',
      'short_retention', 'stopping_tasks', 'task_worker', 'tracebacks', 'watch_advice',
      'streams', 'time', 'trace', 'tutorial', 'values',
      'transfers', 'trips', 'versions', 'workers', 'workflow_api', 'workflow_operations'] + (
      package_python.language_version().version_compare('>=3.12') ? ['aliases'] : [])
    suite = regular_system
    if name in ['aliases', 'codec', 'entity_api', 'handover', 'outside', 'public_names', 'pydantic',
        'tables']
      suite = quick_system
    elif name in ['distant_shards', 'examples', 'versions']
      suite = nightly_system
    endif
    cases = [package_runner, files(name + '_test.py')]
    settings = {'env': package_env, 'depends': [python_package, ovid],
      'timeout': name == 'tutorial' ? 600 : 300}
    test('package ' + name, package_python, args: [cases, '-m', 'not nightly'], suite: suite,
      kwargs: settings)
    if fs.read(name + '_test.py').contains('pytest.mark.nightly')
      test('package ' + name + ' nightly', package_python, args: [cases, '-m', 'nightly'],
        suite: nightly_system, is_parallel: name != 'discards', kwargs: settings)
    endif
  endforeach
  foreach name : ['examples', 'http', 'pip', 'transfers', 'trips']
    test('package ' + name + ' long', package_python,
      args: [package_runner, files(name + '_test.py')], env: package_env + {'OVID_LONG': '1'},
      depends: installable,
      suite: name == 'http' ? long_nightly : 'long', timeout: 3600)
  endforeach
  newest_runner = ['-B', files('newest_runtimes.py'), meson.project_build_root()]
  test('package newest python', python, args: newest_runner,
    depends: [python_package, ovid], suite: 'long', timeout: 3600)
elif get_option('b_sanitize') == 'none'
  test('package', python, suite: quick_system,
    args: ['-c', 'print("skipped: needs pybind11 and the headers of Python 3.11+"); exit(77)'])
endif
