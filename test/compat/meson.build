# Suite system: the two compatibility promises of docs/library.md.
foreach name : ['fixtures']
  test('compat ' + name, python, args: ['-B', files(name + '_test.py')],
    env: {'OVID': ovid.full_path()}, depends: ovid, suite: 'system', timeout: 300)
endforeach
