# Each of these enters namespaces of its own, so they run in parallel.
foreach name : ['address', 'feed', 'help', 'library_update', 'projects', 'recording', 'reference',
                'terminal']
  test('os ' + name, python, args: ['-B', files(name + '_test.py')],
    env: {'OVID': ovid.full_path()}, depends: [ovid, ovid_bench], suite: regular_system, timeout: 300)
endforeach
