if python_package.length() > 0
  foreach name, script : {'javascript': 'javascript_test.py', 'javascript_client': 'client_test.py',
      'javascript_package': 'package_test.py'}
    test(name, package_python, args: [package_runner, files(script)],
      env: system_env, depends: ovid, timeout: 300, suite: regular_system)
  endforeach
endif
