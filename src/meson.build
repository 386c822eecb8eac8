# Each library is one translation unit, and is named after the directory that holds its sources.
# Where libovid-mesh or ovid-labs needs only a part of a group, that part is the library
# ovid_GROUP_mesh or ovid_GROUP_labs. Most of the compile time goes into instantiating the same
# templates, once per unit, so the units are few and large. A program with planted bugs
# (test/support/planted) replaces a whole library, and uses the `*_sources` lists for it. A library
# is built only for the programs that link it.

# Less optimization compiles faster: with g++, -O1 takes 0.76 of the time of -O2, and -Og 0.60.
# `warm` is for code that does little for each message, but may handle much data. `cold` is for code
# that runs once for a command.
warm = get_option('optimization') == '2' ? ['optimization=1'] : []
cold = get_option('optimization') == '2' ? ['optimization=g'] : []

# The libraries that -Dsplit names are compiled file by file, which shortens the build after an edit.
# The option also takes the former names of libraries that are now part of others.
merged_into = {'agents_kinds': 'agents', 'agents_legacy_json': 'agents', 'app_commands': 'app',
  'verify_exec': 'verify', 'verify_maelstrom': 'verify'}
split = {}
foreach name : get_option('split')
  split += {merged_into.get(name, name): ['unity=off']}
endforeach

# Meson ignores these among the default options of a subproject.
unity = meson.is_subproject() ? ['unity=on', 'unity_size=1000'] : []

# Each directory lists its own sources. Those of libovid-mesh come first.
subdir('core/agent')
subdir('core/link')
subdir('core/node')
subdir('core/observe')
subdir('core/wire')
subdir('analysis/feed')
subdir('platform/os')
subdir('platform/zeromq')
subdir('sdk/mesh')

threads = dependency('threads')
core_mesh_sources = [core_agent_files, core_link_files, core_node_files, core_observe_files,
  core_wire_files]
core_mesh = static_library('ovid_core_mesh', core_mesh_sources,
  include_directories: includes, dependencies: fmt,
  cpp_args: cpp.get_id() == 'clang' ? ['-Wno-unused-private-field'] : [],  # AgentTrace::steps_
  override_options: split.get('core_mesh', unity), build_by_default: false)
core_mesh_dep = declare_dependency(link_with: core_mesh, include_directories: includes,
  dependencies: fmt)
analysis_mesh = static_library('ovid_analysis_mesh', analysis_feed_writer_files,
  dependencies: core_mesh_dep,
  override_options: warm + split.get('analysis_mesh', unity), build_by_default: false)
platform_mesh_sources = [platform_loop_files, platform_clock_files]
platform_mesh = static_library('ovid_platform_mesh', platform_mesh_sources,
  dependencies: [core_mesh_dep, threads, zmq],
  override_options: split.get('platform_mesh', unity), build_by_default: false)
sdk_mesh = static_library('ovid_sdk_mesh', sdk_mesh_files,
  dependencies: [core_mesh_dep, threads, zmq],
  override_options: split.get('sdk_mesh', unity), build_by_default: false)
mesh_libraries = [sdk_mesh, core_mesh, platform_mesh, analysis_mesh]
# A plugin must not export the libraries' symbols. Some are STB_GNU_UNIQUE, and dlclose() never
# unloads a module that has provided one.
mesh_link_args = []
foreach each : mesh_libraries
  mesh_link_args += '-Wl,--exclude-libs=lib@0@.a'.format(each.name())
endforeach
mesh_dep = declare_dependency(link_with: mesh_libraries, link_args: mesh_link_args,
  include_directories: public_includes, dependencies: threads)
if mesh_only
  subdir_done()
endif

join_text = [find_program('python3'), '-B', files('join.py'), '@INPUT@', '@OUTPUT@']

subdir('core/attributes')
subdir('core/record')
subdir('core/store')
subdir('core/table')
subdir('analysis/history')
subdir('analysis/transactions')
subdir('analysis/view')
subdir('platform/cli')
subdir('platform/disk')
subdir('replication/cluster/box')
subdir('replication/cluster/layout')
subdir('replication/cluster/machine')
subdir('replication/cluster/replica')
subdir('replication/config')
subdir('replication/config/service')
subdir('replication/paxos')
subdir('labs/chatroom')
subdir('labs/paxos')
subdir('labs/three_phase_commit')
subdir('agents/entities')
subdir('agents/kinds')
subdir('agents/kinds/agents')
subdir('agents/kinds/examples')
subdir('agents/kvs')
subdir('agents/legacy_json')
subdir('agents/legacy_json/box')
subdir('agents/legacy_json/config')
subdir('agents/legacy_json/kvs')
subdir('agents/legacy_json/replication')
subdir('runtime/gateways')
subdir('runtime/gateways/http')
subdir('runtime/gateways/protocol')
subdir('runtime/operator')
subdir('runtime/operator/salvage')
subdir('runtime/server/log')
subdir('runtime/server/node')
subdir('runtime/server/options')
subdir('runtime/server/security')
subdir('runtime/server/service')
subdir('runtime/server/terminal')
subdir('runtime/workers')
subdir('verify/exec')
subdir('verify/explore')
subdir('verify/maelstrom')
subdir('verify/maelstrom/workloads')
subdir('verify/sim')
subdir('verify/sim/checkers')
subdir('verify/sim/faults')
subdir('verify/sim/network')
subdir('verify/sim/service')
subdir('verify/sim/service/checkers')
subdir('verify/sim/service/clients')
subdir('verify/sim/service/faults')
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

# The web server of `ovid explore --serve` and `ovid status --serve`. Its header is enough.
httplib = dependency('cpp-httplib', method: 'pkg-config', include_type: 'system',
  required: false)
openssl = dependency('openssl', method: 'pkg-config', include_type: 'system',
  required: false)
# Only the headers of Boost.Beast are needed.
has_beast = cpp.has_header('boost/beast/http/parser.hpp', dependencies: nlohmann_json)
http_args = has_beast ? ['-DOVID_HAS_BEAST'] : []
# Compresses the pages of `ovid draw`.
zlib = dependency('zlib', include_type: 'system', required: false)
# Edits the lines of `ovid chat`.
libedit = dependency('libedit', required: false)
# The screen of `ovid top`; without it, `ovid top --once` works.
ncurses = dependency('ncursesw', include_type: 'system', required: false)
# The web server of `ovid metrics`.
prometheus = dependency('prometheus-cpp-pull', include_type: 'system', required: false)

core_data_sources = [core_attributes_files, core_record_files, core_store_files, core_table_files]
core_sources = [core_mesh_sources, core_data_sources]
core = static_library('ovid_core', core_data_sources, dependencies: [core_mesh_dep, xxhash],
  override_options: split.get('core', unity), build_by_default: false)
core_dep = declare_dependency(link_with: core, dependencies: core_mesh_dep)

analysis_labs = static_library('ovid_analysis_labs', analysis_feed_event_files,
  dependencies: [core_dep, nlohmann_json],
  override_options: warm + split.get('analysis_labs', unity), build_by_default: false)
history = static_library('ovid_analysis_history', analysis_history_files,
  dependencies: [core_dep, nlohmann_json],
  override_options: split.get('analysis_history', unity), build_by_default: false)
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
sequence_scripts = files('analysis/view/page/isolate.js', 'analysis/view/page/sequence.js')
sequence_page = custom_target(input: 'analysis/view/page/sequence.html',
  output: 'sequence_page.cpp', depend_files: sequence_scripts,
  command: [join_text, 'analysis/view/sequence.hpp', 'ovid::view::kSequencePage'])
analysis = static_library('ovid_analysis', page, sequence_page,
  analysis_feed_files, analysis_transactions_files, analysis_view_files,
  dependencies: [core_dep, nlohmann_json],
  override_options: warm + split.get('analysis', unity), build_by_default: false)
view_dep = declare_dependency(link_with: [analysis, analysis_labs, analysis_mesh, history],
  dependencies: core_dep)

platform_program_sources = [platform_disk_files, platform_zeromq_files, platform_os_files]
platform_sources = [platform_mesh_sources, platform_program_sources]
platform = static_library('ovid_platform', platform_program_sources,
  dependencies: [core_dep, nlohmann_json, threads, zmq],
  override_options: split.get('platform', unity), build_by_default: false)
platform_dep = declare_dependency(link_with: [platform, platform_mesh],
  dependencies: [view_dep, threads, zmq])
cli = static_library('ovid_platform_cli', platform_cli_files,
  cpp_args: ['-DOVID_VERSION="@0@"'.format(meson.project_version()),
    libedit.found() ? '-DOVID_HAS_LIBEDIT' : []],
  dependencies: [core_dep, cli11, libedit.partial_dependency(links: true, link_args: true)],
  override_options: cold + split.get('platform_cli', unity), build_by_default: false)
web = static_library('ovid_platform_web', 'platform/web/page_server.cpp',
  cpp_args: httplib.found() or cpp.has_header('httplib.h') ? '-DOVID_HAS_HTTPLIB' : [],
  dependencies: [core_dep, httplib, nlohmann_json, threads],
  override_options: cold + split.get('platform_web', unity), build_by_default: false)

replication_labs_sources = [paxos_files, config_address_files]
replication_labs = static_library('ovid_replication_labs', replication_labs_sources,
  dependencies: core_dep,
  override_options: split.get('replication_labs', unity), build_by_default: false)
cluster_sources = [cluster_layout_files, cluster_machine_files, cluster_replica_files,
  cluster_box_files]
cluster = static_library('ovid_replication_cluster', cluster_sources, dependencies: core_dep,
  override_options: split.get('replication_cluster', unity), build_by_default: false)
config = static_library('ovid_replication_config', config_files, config_service_files,
  dependencies: [core_dep, nlohmann_json, tomlplusplus],
  override_options: cold + split.get('replication_config', unity), build_by_default: false)

labs_sources = [labs_chatroom_files, labs_paxos_files, labs_three_phase_commit_files]
labs = static_library('ovid_labs', labs_sources, dependencies: core_dep,
  override_options: split.get('labs', unity), build_by_default: false)

agents_labs = static_library('ovid_agents_labs', kinds_echo_files, kinds_node_files,
  dependencies: core_dep,
  override_options: warm + split.get('agents_labs', unity), build_by_default: false)
kvs = static_library('ovid_agents_kvs', kvs_files, dependencies: [core_dep, scripting, xxhash],
  override_options: split.get('agents_kvs', unity), build_by_default: false)
entities = static_library('ovid_agents_entities', entities_files,
  dependencies: [core_dep, nlohmann_json],
  override_options: split.get('agents_entities', unity), build_by_default: false)
agents_sources = [kinds_files, kinds_agents_files, kinds_examples_files, legacy_json_files,
  legacy_json_box_files, legacy_json_config_files, legacy_json_kvs_files,
  legacy_json_replication_files]
# The replicas of JSON configurations handle messages, but exist only for compatibility.
agents = static_library('ovid_agents', agents_sources, dependencies: [platform_dep, nlohmann_json],
  override_options: warm + split.get('agents', unity), build_by_default: false)

runtime_labs = static_library('ovid_runtime_labs', server_log_files, server_node_files,
  server_terminal_files, server_node_options_files, server_node_keys_files,
  dependencies: [core_dep, zmq],
  override_options: warm + split.get('runtime_labs', unity), build_by_default: false)
gateways = static_library('ovid_runtime_gateways', gateways_files, gateways_protocol_files,
  cpp_args: openssl.found() ? '-DOVID_HAS_OPENSSL' : [], dependencies: [platform_dep, openssl],
  override_options: split.get('runtime_gateways', unity), build_by_default: false)
http = static_library('ovid_runtime_gateways_http', gateways_http_files, cpp_args: http_args,
  dependencies: [core_dep, nlohmann_json],
  override_options: warm + split.get('runtime_gateways_http', unity), build_by_default: false)
workers = static_library('ovid_runtime_workers', workers_files,
  dependencies: [platform_dep, nlohmann_json],
  override_options: split.get('runtime_workers', unity), build_by_default: false)
operator_sources = [operator_files, operator_salvage_files]
operator = static_library('ovid_runtime_operator', operator_sources,
  dependencies: core_dep,
  override_options: warm + split.get('runtime_operator', unity), build_by_default: false)
server = static_library('ovid_runtime_server',
  server_options_files, server_security_files, server_service_files,
  dependencies: [platform_dep, nlohmann_json, tomlplusplus],
  override_options: warm + split.get('runtime_server', unity), build_by_default: false)

sim = static_library('ovid_verify_sim',
  sim_files, sim_checkers_files, sim_faults_files, sim_network_files, dependencies: core_dep,
  override_options: split.get('verify_sim', unity), build_by_default: false)
sim_dep = declare_dependency(link_with: sim, dependencies: core_dep)
sim_service = static_library('ovid_verify_sim_service',
  sim_service_files, sim_service_checkers_files, sim_service_clients_files, sim_service_faults_files,
  dependencies: [platform_dep, nlohmann_json],
  override_options: warm + split.get('verify_sim_service', unity), build_by_default: false)
# timer_create is in librt before glibc 2.34.
verify = static_library('ovid_verify', maelstrom_files, maelstrom_workloads_files, exec_files,
  dependencies: [core_dep, nlohmann_json, cpp.find_library('rt', required: false)],
  override_options: warm + split.get('verify', unity), build_by_default: false)
stepper_page = custom_target(input: 'verify/explore/stepper/page/stepper.html',
  output: 'stepper_page.cpp',
  depend_files: sequence_scripts + files('verify/explore/stepper/page/stepper.css',
    'verify/explore/stepper/page/stepper.js'),
  command: [join_text, 'verify/explore/stepper/server.hpp', 'ovid::stepper::kPage'])
explore = static_library('ovid_verify_explore', explore_files,
  stepper_page, 'verify/explore/stepper/server.cpp', dependencies: [core_dep, nlohmann_json],
  override_options: split.get('verify_explore', unity), build_by_default: false)

app_labs = static_library('ovid_app_labs',
  app_commands_chat_files, app_commands_watch_files, app_launch_files,
  dependencies: [core_dep, zmq],
  override_options: cold + split.get('app_labs', unity), build_by_default: false)
status_page = custom_target(input: 'app/commands/status/page/status.html',
  output: 'status_html.cpp', depend_files: status_page_files,
  command: [join_text, 'app/commands/status/status_page.hpp', 'ovid::app::kStatusPage'])
app = static_library('ovid_app',
  status_page,
  app_files,
  app_commands_config_files,
  app_commands_deploy_files,
  app_commands_doctor_files,
  app_commands_entities_files,
  app_commands_explore_files,
  app_commands_grid_files,
  app_commands_inspect_files,
  app_commands_keys_files,
  app_commands_labs_files,
  app_commands_maelstrom_files,
  app_commands_operate_files,
  app_commands_sim_files,
  app_commands_status_files,
  app_commands_monitor_files,  # last, because curses.h defines many macros
  cpp_args: [
    zlib.found() ? '-DOVID_HAS_ZLIB' : [],
    libedit.found() ? '-DOVID_HAS_LIBEDIT' : [],
    ncurses.found() ? '-DOVID_HAS_NCURSES' : [],
    prometheus.found() ? '-DOVID_HAS_PROMETHEUS' : [],
  ],
  dependencies: [platform_dep, ncurses, nlohmann_json, prometheus, tomlplusplus, zlib],
  override_options: cold + split.get('app', unity), build_by_default: false)
# It embeds the examples and the libraries for Go and JavaScript, and so is compiled most often.
new = static_library('ovid_app_commands_new', app_commands_new_files,
  dependencies: core_dep,
  override_options: cold + split.get('app_commands_new', unity), build_by_default: false)

labs_libraries = [core_mesh, core, platform_mesh, platform, replication_labs, labs, agents_labs,
  runtime_labs, analysis_mesh, analysis_labs, cli, app_labs]
# These make the program without its main function, so that tests and libovid can use it. The linker
# keeps the first copy of an inline function, so the less optimized libraries come last.
libraries = [core_mesh, core, explore, history, platform_mesh, platform, replication_labs, cluster,
  kvs, entities, sim, labs, workers, gateways, server, http, agents_labs, runtime_labs, agents,
  sim_service, analysis_mesh, analysis_labs, analysis, operator, verify, config, web, cli, app_labs,
  app, new]
app_dep = declare_dependency(link_with: libraries, dependencies: platform_dep)

# The benchmark, also without main. It compares the store with SQLite if that is there.
sqlite = dependency('sqlite3', include_type: 'system', required: false)
# Its client of etcd. Debian's Abseil includes <ciso646>, which has a #warning since C++20.
grpc = dependency('grpc++', include_type: 'system', required: false)
grpc_args = grpc.found() ? ['-DOVID_HAS_GRPC', '-Wno-cpp'] : []
# A baseline for the mesh library. Debian ships no pkg-config file for it.
nng = meson.get_compiler('cpp').find_library('nng', has_headers: 'nng/nng.h', required: false)
bench = static_library('ovid_bench',
  [bench_files], build_by_default: false,
  cpp_args: [sqlite.found() ? '-DOVID_HAS_SQLITE' : [], grpc_args,
    nng.found() ? '-DOVID_HAS_NNG' : []],
  dependencies: [app_dep, mesh_dep, cli11, grpc, nlohmann_json, nng, sqlite],
  override_options: split.get('bench', unity))
bench_dep = declare_dependency(link_with: bench, dependencies: app_dep)

library_names = []
foreach each : libraries + [sdk_mesh, bench]
  library_names += each.name().substring(5)
endforeach
foreach name : split.keys()
  if name not in library_names
    error('-Dsplit: unknown library @0@; expected one of @1@'.format(name, ', '.join(library_names)))
  endif
endforeach

# The manual names build/src/python for PYTHONPATH. In an older build, that is a directory.
python_link = custom_target(output: 'python.stamp', capture: true,
  build_by_default: not meson.is_subproject(),
  command: ['sh', '-c', 'rm -rf "$0/python" && ln -s sdk/python "$0/python"', '@OUTDIR@'])
