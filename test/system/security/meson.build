# Suite system: keys and host names. Debian's Python is preferred, because it has pyzmq.
pyzmq_python = find_program('/usr/bin/python3', 'python3')
foreach name : ['diagnosis', 'keys', 'mesh', 'names', 'passwords', 'roles', 'rotation']
  test('security ' + name, pyzmq_python, args: ['-B', files(name + '_test.py')],
    env: {'OVID': ovid.full_path(), 'PYTHONPATH': meson.current_source_dir() / '../service'},
    depends: ovid, suite: 'system', timeout: 300)
endforeach
