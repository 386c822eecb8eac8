# Suite system: the two compatibility promises of docs/operating/upgrading.md.
compat_suites = regular_system + 'compat'
# The slow tests have a priority, because they would otherwise start last, and run alone at the end.
foreach name, programs : {
  'fixtures': [ovid], 'service': [ovid], 'service_data': [ovid],
  'interface': [ovid, ovid_bench, ovid_labs],
}
  test('compat ' + name, python, args: ['-B', files(name + '_test.py')],
    env: {'OVID': ovid.full_path()}, depends: programs, suite: compat_suites, timeout: 300, priority: 1)
endforeach

application_env = {'OVID': ovid.full_path(), 'OVID_WRONG_DATE': wrong_date.full_path()}
workflow_tests = {'workflows': files('workflow_test.py'), 'races': files('race_test.py'),
  'histories': files('history_test.py')}
foreach case : ['Go', 'JavaScript']
  test('compat application ' + case.to_lower(), python,
    args: ['-B', files('application_test.py'), case], env: application_env,
    depends: [ovid, wrong_date], suite: compat_suites, timeout: 300, priority: 1)
  foreach name, script : workflow_tests
    test(f'compat @name@ ' + case.to_lower(), python,
      args: ['-B', script, case], env: application_env,
      depends: [ovid, wrong_date], suite: compat_suites, timeout: 300, priority: 1)
  endforeach
endforeach

if get_option('b_sanitize') == 'none'  # otherwise there is no library
  frozen_program = executable('frozen_program', '5588f09/program.cpp',
    include_directories: '../../include', link_with: libovid, override_options: ['optimization=0'])
  test('compat program', python, args: ['-B', files('program_test.py')],
    env: {'OVID': frozen_program.full_path(), 'OVID_BUILD': meson.project_build_root()},
    depends: frozen_program, suite: compat_suites, timeout: 300)

  frozen_mesh = executable('frozen_mesh', '27731871/mesh.cc', include_directories: '../../include',
    link_with: libovid_mesh, override_options: ['optimization=0'])
  test('compat mesh', python, args: ['-B', files('mesh_test.py')],
    env: {'OVID': frozen_mesh.full_path()}, depends: frozen_mesh, suite: compat_suites, timeout: 300)

  foreach source, case : {
    '4413bac/program.cpp': 'Cpp', '04cb7be6/program.cpp': 'CppPeers',
    '25aac058/program.cpp': 'CppChoices', '82039310/program.cc': 'CppNames',
  }
    release = source.split('/')[0]
    frozen_service = executable('frozen_' + release, source,
      include_directories: '../../include', link_with: libovid,
      override_options: ['optimization=0'])
    test('compat service_program ' + release, python,
      args: ['-B', files('service_program_test.py'), case],
      env: {'OVID': frozen_service.full_path()}, depends: frozen_service, suite: compat_suites,
      timeout: 300)
  endforeach
endif

if python_package.length() > 0
  test('compat service_program python', package_python,
    args: ['-B', files('service_program_test.py'), 'Python', 'PythonPeers', 'PythonChoices',
      'PythonApplication'],
    env: {'PYTHONPATH': meson.project_build_root() / 'src/python'}, depends: python_package,
    suite: compat_suites, timeout: 300, priority: 1)
  foreach name, script : workflow_tests
    test(f'compat @name@ python', package_python, args: ['-B', script, 'Python'],
      env: application_env + {'PYTHONPATH': meson.project_build_root() / 'src/python'},
      depends: [ovid, wrong_date, python_package], suite: compat_suites, timeout: 300, priority: 1)
  endforeach
  test('compat application python', package_python,
    args: ['-B', files('application_test.py'), 'Python', 'KeysOfLevel5', 'TasksOfLevel5',
      'StateOfLevels'],
    env: application_env + {'PYTHONPATH': meson.project_build_root() / 'src/python'},
    depends: [ovid, wrong_date, python_package], suite: compat_suites, timeout: 300, priority: 1)
endif
