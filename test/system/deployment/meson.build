# The tests of suite long are skipped until `prepare` has run.
deployment_env = faults_env + {'PYTHONPATH': meson.current_source_dir() / '../service'}
debian_python = find_program('/usr/bin/python3', 'python3')  # has python3-yaml
foreach name, suite : {'files': 'system', 'commands': 'system', 'apiserver': 'long', 'package': 'long'}
  test('deployment ' + name, debian_python, args: ['-B', files(name + '_test.py')],
    env: deployment_env, depends: [ovid, emulator], suite: suite, timeout: 600)
endforeach
if get_option('b_sanitize') == 'none'  # otherwise there is no library
  test('deployment lintian', debian_python, args: ['-B', files('lintian_test.py')],
    env: deployment_env, depends: [ovid, ovid_bench, libovid], suite: 'lint', timeout: 600)
endif
