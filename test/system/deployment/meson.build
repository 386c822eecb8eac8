# The tests of suite long are skipped until `prepare` has run.
foreach name, suite : {'files': regular_system, 'commands': regular_system, 'journal': regular_system,
    'project': regular_system, 'releases': regular_system, 'apiserver': 'long', 'package': 'long',
    'pod': regular_system, 'patches': 'long', 'credentials': regular_system}
  test('deployment/' + name, python, args: ['-B', files(name + '_test.py')],
    env: faults_env, depends: [ovid, emulator], suite: suite, timeout: 600)
endforeach
foreach name, suite : {'Guide': regular_system, 'Troubles': 'long'}
  test('deployment/rollout ' + name.to_lower(), python, args: ['-B', files('rollout_test.py'), name],
    env: faults_env, depends: [ovid, emulator, python_package], suite: suite, timeout: 600,
    priority: 1)  # It would otherwise run alone at the end.
endforeach
test('deployment/systemd', python, args: ['-B', files('systemd_test.py')],
  env: faults_env, depends: [ovid, emulator], suite: 'long', timeout: 3600, priority: 1)
if get_option('b_sanitize') == 'none'  # otherwise there is no library
  test('deployment/lintian', python, args: ['-B', files('lintian_test.py')],
    env: faults_env, depends: installable, suite: 'lint', timeout: 600)
endif
