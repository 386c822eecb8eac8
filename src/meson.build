join_text = [find_program('python3'), '-B', files('join.py'), '@INPUT@', '@OUTPUT@']

# Each directory lists its own sources.
subdir('analysis/feed')
subdir('analysis/history')
subdir('analysis/transactions')
subdir('analysis/view')
subdir('app')
subdir('app/commands/chat')
subdir('app/commands/config')
subdir('app/commands/deploy')
subdir('app/commands/doctor')
subdir('app/commands/entities')
subdir('app/commands/explore')
subdir('app/commands/grid')
subdir('app/commands/inspect')
subdir('app/commands/keys')
subdir('app/commands/labs')
subdir('app/commands/maelstrom')
subdir('app/commands/monitor')
subdir('app/commands/new')
subdir('app/commands/operate')
subdir('app/commands/sim')
subdir('app/commands/status')
subdir('app/launch')
subdir('bench')
subdir('platform/cli')
subdir('replication/cluster/box')
subdir('replication/cluster/layout')
subdir('replication/cluster/machine')
subdir('replication/cluster/replica')
subdir('agents/legacy_json')
subdir('agents/legacy_json/box')
subdir('agents/legacy_json/config')
subdir('agents/legacy_json/kvs')
subdir('agents/legacy_json/replication')
subdir('replication/config')
subdir('replication/config/service')
subdir('core/agent')
subdir('core/attributes')
subdir('core/link')
subdir('core/node')
subdir('core/observe')
subdir('core/record')
subdir('core/store')
subdir('core/table')
subdir('core/wire')
subdir('platform/disk')
subdir('platform/zeromq')
subdir('agents/entities')
subdir('verify/exec')
subdir('verify/explore')
subdir('runtime/gateways')
subdir('runtime/gateways/http')
subdir('runtime/gateways/protocol')
subdir('verify/sim/service')
subdir('verify/sim/service/checkers')
subdir('verify/sim/service/clients')
subdir('verify/sim/service/faults')
subdir('agents/kinds')
subdir('agents/kinds/agents')
subdir('agents/kinds/examples')
subdir('agents/kvs')
subdir('labs/chatroom')
subdir('labs/paxos')
subdir('labs/three_phase_commit')
subdir('verify/maelstrom')
subdir('verify/maelstrom/workloads')
subdir('runtime/operator')
subdir('runtime/operator/salvage')
subdir('platform/os')
subdir('replication/paxos')
subdir('runtime/server/log')
subdir('runtime/server/node')
subdir('runtime/server/options')
subdir('runtime/server/security')
subdir('runtime/server/service')
subdir('runtime/server/terminal')
subdir('verify/sim')
subdir('verify/sim/checkers')
subdir('verify/sim/faults')
subdir('verify/sim/network')
subdir('runtime/workers')

threads = dependency('threads')
nlohmann_json = dependency('nlohmann_json', include_type: 'system')
cli11 = dependency('CLI11', include_type: 'system')

# Each library is one translation unit made of whole directories, except where ovid-labs needs only
# a part of one. Most of the compile time goes into instantiating the same templates, once per unit,
# so the units are few and large. A program with planted bugs (test/support/planted) replaces a
# whole library, and uses the `*_sources` lists for it.

# Less optimization compiles faster: with g++, -O1 takes 0.76 of the time of -O2, and -Og 0.60.
# `warm` is for code that is not on the path of a message, but may handle much data. `cold` is for
# code that runs once for a command.
warm = get_option('optimization') == '2' ? ['optimization=1'] : []
cold = get_option('optimization') == '2' ? ['optimization=g'] : []

core_sources = [
  core_agent_files,
  core_config_files,
  core_link_files,
  core_node_files,
  core_observe_files,
  core_record_files,
  core_store_files,
  core_table_files,
  core_wire_files,
  config_address_files,
  labs_chatroom_files,
]
core = static_library('ovid_core', core_sources,
  include_directories: includes, dependencies: [fmt, xxhash])
core_dep = declare_dependency(link_with: core, include_directories: includes, dependencies: fmt)

feed = static_library('ovid_feed', analysis_feed_event_files,
  override_options: warm, dependencies: [core_dep, nlohmann_json])

# The page of `ovid draw` is assembled from these files.
page_files = files(
  'analysis/view/page/arrows.js',
  'analysis/view/page/axis.js',
  'analysis/view/page/cards.js',
  'analysis/view/page/choices.js',
  'analysis/view/page/colours.js',
  'analysis/view/page/columns.js',
  'analysis/view/page/controls.js',
  'analysis/view/page/density.js',
  'analysis/view/page/elements.js',
  'analysis/view/page/filter.js',
  'analysis/view/page/follow.js',
  'analysis/view/page/kinds.js',
  'analysis/view/page/labels.js',
  'analysis/view/page/main.js',
  'analysis/view/page/marks.js',
  'analysis/view/page/overview.js',
  'analysis/view/page/page.css',
  'analysis/view/page/panel.js',
  'analysis/view/page/picture.js',
  'analysis/view/page/repeats.js',
  'analysis/view/page/run.js',
  'analysis/view/page/scale.js',
  'analysis/view/page/search.js',
  'analysis/view/page/states.js',
)
page = custom_target(input: 'analysis/view/page/page.html', output: 'page.cpp',
  depend_files: page_files, command: [join_text, 'analysis/view/page.hpp', 'ovid::view::kPage'])
sequence_page = custom_target(input: 'analysis/view/page/sequence.html',
  output: 'sequence_page.cpp', depend_files: 'analysis/view/page/sequence.js',
  command: [join_text, 'analysis/view/sequence.hpp', 'ovid::view::kSequencePage'])
analysis = static_library('ovid_analysis', page, sequence_page, analysis_feed_files, analysis_view_files,
  override_options: warm, dependencies: [core_dep, nlohmann_json])
view_dep = declare_dependency(link_with: [analysis, feed], dependencies: core_dep)

drivers_sources = [drivers_disk_files, drivers_net_files]
drivers = static_library('ovid_drivers', drivers_sources, dependencies: [core_dep, threads, zmq])
net_dep = declare_dependency(link_with: drivers, dependencies: [view_dep, threads, zmq])
disk_dep = net_dep

sim = static_library('ovid_sim', sim_files, sim_checkers_files, sim_faults_files, sim_network_files,
  dependencies: core_dep)
sim_dep = declare_dependency(link_with: sim, dependencies: core_dep)

# Some distributions have only the headers of toml++ and cpp-httplib, which are enough.
tomlplusplus = dependency('tomlplusplus', method: 'pkg-config', include_type: 'system',
  required: false)
if not tomlplusplus.found()
  cpp.has_header('toml++/toml.h', required: true)
endif
config_sources = [config_files, compat_json_config_files]
config = static_library('ovid_config', config_sources, config_service_files,
  override_options: cold, dependencies: [core_dep, nlohmann_json, tomlplusplus])

paxos_sources = [paxos_files, labs_paxos_files, compat_json_replication_files]
paxos = static_library('ovid_paxos', paxos_sources, dependencies: core_dep)

cluster_sources = [cluster_layout_files, cluster_machine_files, cluster_replica_files,
  cluster_box_files]
cluster = static_library('ovid_cluster', cluster_sources, dependencies: core_dep)

three_phase_commit_sources = [labs_three_phase_commit_files]
three_phase_commit = static_library('ovid_three_phase_commit', three_phase_commit_sources,
  dependencies: core_dep)

kvs = static_library('ovid_kvs', kvs_files, dependencies: [core_dep, scripting, xxhash])

entities = static_library('ovid_entities', entities_files,
  dependencies: [core_dep, nlohmann_json])

openssl = dependency('openssl', method: 'pkg-config', include_type: 'system',
  required: false)
gateways = static_library('ovid_gateways', gateways_files, gateways_protocol_files,
  cpp_args: openssl.found() ? '-DOVID_HAS_OPENSSL' : [], dependencies: [net_dep, openssl])
# Only the headers of Boost.Beast are needed.
has_beast = cpp.has_header('boost/beast/http/parser.hpp', dependencies: nlohmann_json)
http_args = has_beast ? ['-DOVID_HAS_BEAST'] : []
http = static_library('ovid_http', gateways_http_files, cpp_args: http_args,
  override_options: warm, dependencies: [core_dep, nlohmann_json])

ovid_version = static_library('ovid_version', 'platform/os/version.cpp', include_directories: includes,
  cpp_args: '-DOVID_VERSION="@0@"'.format(meson.project_version()))

# Compresses the pages of `ovid draw`.
zlib = dependency('zlib', include_type: 'system', required: false)
# Edits the lines of `ovid chat`.
libedit = dependency('libedit', required: false)
# The screen of `ovid top`; without it, `ovid top --once` works.
ncurses = dependency('ncursesw', include_type: 'system', required: false)
# The web server of `ovid metrics`.
prometheus = dependency('prometheus-cpp-pull', include_type: 'system', required: false)

# These two add the process around a node, and the commands `node`, `chat` and `watch`.
node = static_library('ovid_node', os_files, server_log_files, server_node_files,
  server_terminal_files, kinds_echo_files, kinds_node_files, dependencies: [core_dep, zmq])
launch = static_library('ovid_launch', cli_files, server_node_options_files, server_node_keys_files,
  app_commands_chat_files, app_commands_watch_files, app_launch_files,
  cpp_args: libedit.found() ? '-DOVID_HAS_LIBEDIT' : [], override_options: cold,
  dependencies: [core_dep, zmq, cli11, libedit.partial_dependency(links: true, link_args: true)])
labs_libraries = [core, drivers, paxos, three_phase_commit, node, feed, launch, ovid_version]

server = static_library('ovid_server', compat_json_box_files, compat_json_kvs_files,
  server_options_files, server_service_files, dependencies: [net_dep, nlohmann_json])
workers = static_library('ovid_workers', workers_files, dependencies: [net_dep, nlohmann_json])
# The rest of agents/legacy_json is here, because it provides kinds of agents too.
kinds = static_library('ovid_kinds', kinds_files, kinds_agents_files, kinds_examples_files,
  compat_json_files,
  override_options: warm, dependencies: [net_dep, nlohmann_json])
harness = static_library('ovid_harness',
  harness_files, harness_checkers_files, harness_clients_files, harness_faults_files,
  override_options: warm, dependencies: [net_dep, nlohmann_json])
# Ninja starts the units in this order, so the large ones come before the small ones.
commands = static_library('ovid_commands',
  app_files,
  app_commands_config_files,
  app_commands_doctor_files,
  app_commands_grid_files,
  app_commands_inspect_files,
  app_commands_labs_files,
  app_commands_new_files,
  app_commands_sim_files,
  app_commands_monitor_files,  # last, because curses.h defines many macros
  cpp_args: [
    zlib.found() ? '-DOVID_HAS_ZLIB' : [],
    libedit.found() ? '-DOVID_HAS_LIBEDIT' : [],
    ncurses.found() ? '-DOVID_HAS_NCURSES' : [],
    prometheus.found() ? '-DOVID_HAS_PROMETHEUS' : [],
  ],
  override_options: cold, dependencies: [net_dep, ncurses, nlohmann_json, prometheus, zlib])
operator_sources = [operator_files, operator_salvage_files]
operator = static_library('ovid_operator', operator_sources,
  override_options: warm, dependencies: core_dep)
search = static_library('ovid_search', analysis_history_files, explore_files,
  dependencies: [core_dep, nlohmann_json])
# The web server and the pages of `ovid explore --serve` and `ovid status --serve`.
httplib = dependency('cpp-httplib', method: 'pkg-config', include_type: 'system',
  required: false)
stepper_page = custom_target(input: 'verify/explore/stepper/page/stepper.html',
  output: 'stepper_page.cpp',
  depend_files: ['analysis/view/page/sequence.js', 'verify/explore/stepper/page/stepper.css',
    'verify/explore/stepper/page/stepper.js'],
  command: [join_text, 'verify/explore/stepper/server.hpp', 'ovid::stepper::kPage'])
status_page = custom_target(input: 'app/commands/status/page/status.html',
  output: 'status_html.cpp', depend_files: status_page_files,
  command: [join_text, 'app/commands/status/status_page.hpp', 'ovid::app::kStatusPage'])
web = static_library('ovid_web', stepper_page, status_page, 'verify/explore/stepper/server.cpp',
  'platform/web/page_server.cpp',
  cpp_args: httplib.found() or cpp.has_header('httplib.h') ? '-DOVID_HAS_HTTPLIB' : [],
  override_options: cold, dependencies: [view_dep, httplib, nlohmann_json, threads])
# timer_create is in librt before glibc 2.34.
exec = static_library('ovid_exec', exec_files,
  override_options: warm, dependencies: [core_dep, cpp.find_library('rt', required: false)])
maelstrom = static_library('ovid_maelstrom', analysis_transactions_files, maelstrom_files,
  maelstrom_workloads_files, app_commands_maelstrom_files,
  override_options: warm, dependencies: [core_dep, nlohmann_json])
tools = static_library('ovid_tools', server_security_files, app_commands_deploy_files,
  app_commands_explore_files, app_commands_keys_files, app_commands_operate_files,
  app_commands_entities_files, app_commands_status_files,
  override_options: cold, dependencies: [net_dep, nlohmann_json, tomlplusplus])

# These make the program without its main function, so that tests and libovid can use it. The linker
# keeps the first copy of an inline function, so the less optimized libraries come last.
libraries = [core, search, drivers, paxos, cluster, kvs, entities, sim, three_phase_commit, node,
  server, workers, gateways, http, kinds, harness, feed, analysis, operator, exec, maelstrom, config,
  tools, web, launch, commands, ovid_version]
app_dep = declare_dependency(link_with: libraries, dependencies: net_dep)

# The benchmark, also without main. It compares the store with SQLite if that is there.
sqlite = dependency('sqlite3', include_type: 'system', required: false)
# Its client of etcd.
grpc = dependency('grpc++', include_type: 'system', required: false)
bench = static_library('ovid_bench',
  [bench_files], build_by_default: false,
  cpp_args: [sqlite.found() ? '-DOVID_HAS_SQLITE' : [], grpc.found() ? '-DOVID_HAS_GRPC' : []],
  dependencies: [app_dep, cli11, grpc, nlohmann_json, sqlite])
bench_dep = declare_dependency(link_with: bench, dependencies: app_dep)

# The manual names build/src/python for PYTHONPATH. In an older build, that is a directory.
python_link = custom_target(output: 'python.stamp', capture: true, build_by_default: true,
  command: ['sh', '-c', 'rm -rf "$0/python" && ln -s sdk/python "$0/python"', '@OUTDIR@'])
