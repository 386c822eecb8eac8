# Tests in C++, in the directory of the source that they test. Only drivers/ uses sockets and disks.
# Most directories add their files to one of these programs, each of which is one translation unit.
unit_core = []
unit_analysis = []
unit_services = []
unit_app = []
unit_bench = []
unit_maelstrom = []
unit_sim = []

subdir('core/agent')
subdir('core/base')
subdir('core/observe')
subdir('core/record')
subdir('config')
subdir('analysis/feed')
subdir('analysis/history')
subdir('analysis/transactions')
subdir('core/wire')
subdir('core/store')
subdir('core/link')
subdir('kinds')
subdir('labs/chatroom')
subdir('entities')
subdir('workers')
subdir('gateways')
subdir('kvs')
subdir('labs/three_phase_commit')
subdir('core/node')
subdir('paxos')
subdir('compat/json')
subdir('harness')
subdir('maelstrom')
subdir('app')
subdir('cli')
subdir('operator')
subdir('os')
subdir('server')
subdir('bench')
subdir('analysis/view')
subdir('sim')
subdir('analysis/text')
subdir('cluster')
subdir('explore')
subdir('drivers/disk')
subdir('drivers/net')
subdir('drivers/transport')
subdir('drivers/worlds')

foreach name : ['core', 'analysis', 'services', 'entities', 'app', 'bench', 'maelstrom', 'sim']
  program = executable('unit_' + name, get_variable('unit_' + name),
    override_options: test_options, link_args: test_linker,
    dependencies: [name == 'bench' ? bench_dep : app_dep, gtest, rapidcheck, nlohmann_json])
  test('unit ' + name, program, env: property_env, protocol: 'gtest', timeout: 600,
    priority: name == 'app' ? 1 : 0,  # With sanitizers, it would otherwise run alone at the end.
    suite: {'bench': ['bench', 'nightly'], 'sim': ['sim', 'quick']}.get(name, ['unit', 'quick']))
endforeach
