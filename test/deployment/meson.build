# The tests of suite long are skipped until `prepare` has run.
deployment_env = faults_env + {'PYTHONPATH': meson.current_source_dir() / '..' / 'operations'}
debian_python = find_program('/usr/bin/python3', 'python3')  # has python3-yaml
foreach name, suite : {'files': 'system', 'commands': 'system', 'apiserver': 'long', 'package': 'long'}
  test('deployment ' + name, debian_python, args: ['-B', files(name + '_test.py')],
    env: deployment_env, depends: [ovid, emulator], suite: suite, timeout: 600)
endforeach
