# Each directory lists its own sources.
subdir('analysis/feed')
subdir('analysis/history')
subdir('analysis/view')
subdir('app')
subdir('app/cli')
subdir('app/commands/chat')
subdir('app/commands/config')
subdir('app/commands/doctor')
subdir('app/commands/grid')
subdir('app/commands/inspect')
subdir('app/commands/labs')
subdir('app/commands/monitor')
subdir('app/commands/sim')
subdir('app/os')
subdir('app/runtime')
subdir('bench')
subdir('core/agent')
subdir('core/link')
subdir('core/node')
subdir('core/observe')
subdir('core/record')
subdir('core/store')
subdir('core/wire')
subdir('drivers/disk')
subdir('drivers/net')
subdir('labs/chatroom')
subdir('labs/paxos')
subdir('labs/three_phase_commit')
subdir('services/agents')
subdir('services/kvs')
subdir('services/paxos')
subdir('services/replication')
subdir('sim')
subdir('sim/checkers')
subdir('sim/faults')
subdir('sim/network')
subdir('wiring/box')
subdir('wiring/config')

three_phase_commit_sources = [labs_three_phase_commit_files]
paxos_sources = [
    services_paxos_files,
    labs_paxos_files,
    services_replication_files,
  ]
# Tests replace single ones of these by others with planted bugs, so they are compiled one by one.
replaceable_sources = files(
  'labs/chatroom/chat_log.cpp',
  'labs/chatroom/chatroom.cpp',
  'core/link/assembly.cpp',
  'core/link/detector.cpp',
  'core/link/fan_out.cpp',
  'core/link/handshake.cpp',
  'core/link/link.cpp',
  'core/link/link_manager.cpp',
  'core/link/outbox.cpp',
  'core/link/path_history.cpp',
  'core/link/session.cpp',
  'core/link/window.cpp',
  'core/node/address_prefix.cpp',
  'core/node/held_effects.cpp',
  'core/node/node.cpp',
  'core/node/routes.cpp',
  'core/node/seat.cpp',
  'core/node/turn_effects.cpp',
  'core/store/group_commit.cpp',
  'core/store/live_values.cpp',
  'core/store/log.cpp',
  'core/store/reading.cpp',
  'core/wire/body.cpp',
  'core/wire/envelope.cpp',
  'core/wire/hello.cpp',
)
# Everything else below the drivers, without sockets.
other_core_sources = [
    core_agent_files,
    services_agents_files,
    labs_chatroom_files,
    core_link_files,
    core_node_files,
    core_observe_files,
    core_record_files,
    core_store_files,
    core_wire_files,
  ]
core_sources = replaceable_sources + other_core_sources
replaceable = get_option('b_sanitize') == 'none' ? ['unity=off'] : []
core_objects = []
foreach name, sources : {'replaceable': replaceable_sources, 'paxos': paxos_sources,
    'three_phase_commit': three_phase_commit_sources}
  part = static_library('ovid_' + name, sources, build_by_default: false,
    override_options: name == 'replaceable' ? replaceable : [],
    include_directories: includes, dependencies: [fmt, xxhash])
  core_objects += part.extract_all_objects(recursive: false)
endforeach
core = static_library('ovid_core', other_core_sources, objects: core_objects,
  include_directories: includes, dependencies: [fmt, xxhash])
core_dep = declare_dependency(
  link_with: core, include_directories: includes, dependencies: fmt)

# Events for readers outside of the node.
feed = static_library('ovid_feed',
  [analysis_feed_files],
  include_directories: includes,
  dependencies: [core_dep, dependency('nlohmann_json', include_type: 'system')])
feed_dep = declare_dependency(link_with: feed, dependencies: core_dep)

# What clients of a store have seen, and whether it is consistent.
history = static_library('ovid_history',
  [analysis_history_files],
  include_directories: includes,
  dependencies: [fmt, dependency('nlohmann_json', include_type: 'system')])
history_dep = declare_dependency(link_with: history, include_directories: includes)

# Stores on real files.
disk = static_library('ovid_disk',
  [drivers_disk_files],
  override_options: replaceable,
  include_directories: includes, dependencies: [core_dep, dependency('threads')])
disk_dep = declare_dependency(
  link_with: disk, dependencies: [core_dep, dependency('threads')])

# The driver on ZeroMQ.
net = static_library('ovid_net',
  [drivers_net_files],
  include_directories: includes, dependencies: [disk_dep, feed_dep, zmq])
net_dep = declare_dependency(link_with: net, dependencies: [disk_dep, feed_dep, zmq])

# The simulator's network and disk, which are of use without the rest.
sim_network = static_library('ovid_sim_network',
  [sim_network_files],
  include_directories: includes, dependencies: fmt)
sim_network_dep = declare_dependency(link_with: sim_network, dependencies: core_dep)

# The simulator.
sim = static_library('ovid_sim',
  [
    sim_faults_files,
    sim_files,
    sim_checkers_files,
  ],
  include_directories: includes, dependencies: sim_network_dep)
sim_dep = declare_dependency(link_with: sim, dependencies: sim_network_dep)

# Pictures of recordings. The page is put together from its files.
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
page = custom_target('page.cpp',
  input: ['analysis/view/page/join.py', 'analysis/view/page/page.html'], output: 'page.cpp',
  depend_files: page_files,
  command: [import('python').find_installation('python3'), '-B', '@INPUT@', '@OUTPUT@'])
view = static_library('ovid_view', page,
  [analysis_view_files],
  include_directories: includes,
  dependencies: [core_dep, dependency('nlohmann_json', include_type: 'system')])
view_dep = declare_dependency(link_with: view, dependencies: core_dep)

# Configurations: agents, boxes and routes.
config_sources = [wiring_config_files]
nlohmann_json = dependency('nlohmann_json', include_type: 'system')
config = static_library('ovid_config', config_sources,
  include_directories: includes, dependencies: [fmt, nlohmann_json])
config_dep = declare_dependency(
  link_with: config, include_directories: includes, dependencies: fmt)

# Agents in boxes.
box = static_library('ovid_box',
  [wiring_box_files],
  include_directories: includes, dependencies: [core_dep, config_dep])
box_dep = declare_dependency(link_with: box, dependencies: [core_dep, config_dep])

# What the command lines of both programs need.
version_args = '-DOVID_VERSION="@0@"'.format(meson.project_version())
cli11 = dependency('CLI11', include_type: 'system')

# Compresses the pages of `ovid draw`.
zlib = dependency('zlib', include_type: 'system', required: false)
# Edits the lines of `ovid chat`, whose source sees by itself whether the header is there.
libedit = dependency('libedit', required: false).partial_dependency(links: true, link_args: true)
# The screen of `ovid top`; without it, `ovid top --once` works.
ncurses = dependency('ncursesw', include_type: 'system', required: false)
# The web server of `ovid metrics`.
prometheus = dependency('prometheus-cpp-pull', include_type: 'system', required: false)

# Command line and wiring, without main, so that tests can use them.
app = static_library('ovid_app',
  [
    services_kvs_files,
    app_runtime_files,
    app_cli_files,
    app_commands_grid_files,
    app_commands_sim_files,
    app_commands_chat_files,
    app_commands_config_files,
    app_os_files,
    app_commands_inspect_files,
    app_commands_doctor_files,
    app_commands_monitor_files,
    app_files,
    app_commands_labs_files,
  ],
  cpp_args: [
    version_args,
    zlib.found() ? '-DOVID_HAS_ZLIB' : [],
    ncurses.found() ? '-DOVID_HAS_NCURSES' : [],
    prometheus.found() ? '-DOVID_HAS_PROMETHEUS' : [],
  ],
  include_directories: includes,
  dependencies: [
    history_dep,
    net_dep,
    sim_dep,
    view_dep,
    box_dep,
    config_dep,
    zlib,
    dependency('threads'),
    cli11,
    libedit,
    dependency('nlohmann_json', include_type: 'system'),
    ncurses,
    prometheus,
  ])
app_dep = declare_dependency(link_with: app, dependencies: [
  box_dep, config_dep, history_dep, net_dep, sim_dep, view_dep])

# The benchmark, also without main. It compares the store with SQLite if that is there.
sqlite = dependency('sqlite3', include_type: 'system', required: false)
# Its client of etcd.
grpc = dependency('grpc++', include_type: 'system', required: false)
bench = static_library('ovid_bench',
  [bench_files],
  cpp_args: [version_args, sqlite.found() ? '-DOVID_HAS_SQLITE' : [],
    grpc.found() ? '-DOVID_HAS_GRPC' : []],
  include_directories: includes,
  dependencies: [
    app_dep,
    cli11,
    sqlite,
    grpc,
    dependency('threads'),
    dependency('nlohmann_json', include_type: 'system'),
  ])
bench_dep = declare_dependency(link_with: bench, dependencies: app_dep)
