# Tests in C++, in the directory of the source that they test. Only platform/ uses sockets and disks.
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
subdir('replication/config')
subdir('analysis/feed')
subdir('analysis/history')
subdir('analysis/transactions')
subdir('core/wire')
subdir('core/store')
subdir('core/link')
subdir('agents/kinds')
subdir('labs/chatroom')
subdir('agents/entities')
subdir('runtime/workers')
subdir('runtime/gateways')
subdir('agents/kvs')
subdir('labs/three_phase_commit')
subdir('core/node')
subdir('replication/paxos')
subdir('agents/legacy_json')
subdir('verify/sim/service')
subdir('verify/maelstrom')
subdir('app')
subdir('platform/cli')
subdir('runtime/operator')
subdir('platform/os')
subdir('runtime/server')
subdir('bench')
subdir('analysis/view')
subdir('verify/sim')
subdir('analysis/text')
subdir('replication/cluster')
subdir('verify/explore')
subdir('platform/disk')
subdir('platform/zeromq')
subdir('platform/transport')
subdir('platform/worlds')
subdir('sdk/mesh')

foreach name : ['core', 'analysis', 'services', 'entities', 'app', 'bench', 'maelstrom', 'sim']
  program = executable('unit_' + name, get_variable('unit_' + name),
    override_options: test_options, link_args: test_linker,
    dependencies: [name == 'bench' ? bench_dep : app_dep, gtest, rapidcheck, nlohmann_json])
  test('unit ' + name, program, env: property_env, protocol: 'gtest', timeout: 600,
    priority: name == 'app' ? 1 : 0,  # With sanitizers, it would otherwise run alone at the end.
    suite: {'bench': ['bench', 'nightly'], 'sim': ['sim', 'quick']}.get(name, ['unit', 'quick']))
endforeach
