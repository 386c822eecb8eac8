# Suite system: services as operators run them.
foreach name : ['chaos']
  test('operations ' + name.replace('_test', ''), python, args: ['-B', files(name + '.py')],
    env: {'OVID': ovid.full_path()}, depends: ovid, suite: 'system', timeout: 300)
endforeach
