# For the state counts, and for measure.py, which is why it is optimized.
two_phase = executable('two_phase', 'two_phase_main.cpp',
  link_args: test_linker, dependencies: app_dep)
if python_package.length() > 0
  explore_test = [package_runner, files('command_test.py')]
  test('package explore', package_python, args: explore_test, env: package_env,
    depends: [python_package, two_phase], suite: regular_system, timeout: 300)
  test('package leads-to', package_python, args: [package_runner, files('leads_to_test.py')],
    env: package_env, depends: python_package, suite: nightly_system, timeout: 300)
  test('package modelling', package_python, args: [package_runner, files('modelling_test.py')],
    env: package_env, depends: python_package, suite: nightly_system, timeout: 300)
  test('package explore applications', package_python,
    args: [package_runner, files('application_test.py')],
    env: package_env, depends: python_package, suite: regular_system, timeout: 300)
  test('package application search', package_python,
    args: [package_runner, files('application_search_test.py', 'guide_test.py')],
    env: package_env, depends: python_package, suite: regular_system, timeout: 300)
  test('package explore stories', package_python, args: [package_runner, files('story_test.py')],
    env: package_env, depends: python_package, suite: regular_system, timeout: 300)
  test('package explore workflows', package_python,
    args: [package_runner, files('workflow_test.py', 'stopping_test.py')],
    env: package_env, depends: [python_package, ovid], suite: regular_system, timeout: 300)
  test('package explore reports', package_python, args: [package_runner, files('report_test.py')],
    env: package_env, depends: [python_package, ovid], suite: regular_system, timeout: 300)
  test('package explore fidelity', package_python, args: [package_runner, files('fidelity_test.py')],
    env: package_env, depends: [python_package, ovid], suite: regular_system, timeout: 300)
  test('package explore applications long', package_python,
    args: [package_runner, files('application_test.py'), '-k', 'defaults_find'],
    env: package_env + {'OVID_LONG': '1'}, depends: python_package, suite: long_nightly, timeout: 300)
  reductions_test = [package_runner, files('reductions_test.py')]
  test('package explore reductions', package_python, args: reductions_test,
    env: package_env, depends: [python_package, ovid], suite: regular_system, timeout: 300)
  test('package explore reductions long', package_python, args: reductions_test,
    env: package_env + {'OVID_LONG': '1'}, depends: [python_package, ovid], suite: 'long',
    timeout: 1800)
  upgrade_test = [package_runner, files('upgrade_test.py')]
  test('package explore upgrades', package_python, args: [upgrade_test, '-k', 'not go and not js'],
    env: package_env, depends: [python_package, ovid], suite: regular_system, timeout: 300)
  test('package explore upgrades of workers', package_python,
    args: [upgrade_test, '-k', 'go or js'],
    env: package_env, depends: [python_package, ovid], suite: nightly_system, timeout: 600)
  worker_test = [package_runner, files('worker_test.py')]
  test('package explore workers', package_python, args: worker_test,
    env: package_env, depends: [python_package, ovid], suite: nightly_system, timeout: 600)
  test('package explore workers long', package_python,
    args: [worker_test, '-k', 'assertion or nondeterminism or hang'],
    env: package_env + {'OVID_LONG': '1'}, depends: [python_package, ovid], suite: 'long',
    timeout: 900)
  test('package explore long', package_python, args: [explore_test, '-k', 'published'],
    env: package_env + {'OVID_LONG': '1'}, depends: [python_package, two_phase], suite: 'long',
    timeout: 1800)
endif
