# suite system: real processes, driven as users drive them.
foreach name : ['boxes', 'chat', 'configuration', 'data', 'doctor', 'feed', 'hostile_clients',
    'hostile_mesh', 'limits', 'linearizable', 'log', 'metrics', 'options', 'paxos', 'promises', 'recording',
    'resources', 'signals', 'start_and_end', 'verdicts']
  test('node/' + name, python, args: ['-B', files(name + '_test.py'), '-v'],
    env: ovid_env, depends: ovid, timeout: 300,
    suite: name in ['chat', 'options', 'verdicts'] ? quick_system : regular_system)
endforeach

# The long forms use the default failure timeout, so they run alone.
foreach name : ['feed', 'hostile_clients', 'hostile_mesh', 'log', 'promises', 'resources',
    'start_and_end']
  test('node/' + name + ' long', python,
    args: ['-B', files(name + '_test.py'), '-v'], env: ovid_env + {'OVID_LONG': '1'},
    depends: ovid, suite: name == 'resources' ? long_nightly : 'long', timeout: 600,
    is_parallel: false)
endforeach
