# Suite system: keys and host names.
foreach name : ['diagnosis', 'keys', 'mesh', 'names', 'passwords', 'roles', 'rotation']
  test('security ' + name, python, args: ['-B', files(name + '_test.py')],
    env: {'OVID': ovid.full_path()},
    depends: ovid, suite: regular_system, timeout: 300)
endforeach
