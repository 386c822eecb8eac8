three_phase_commit_sources = files(
  'labs/three_phase_commit/agreement.cpp',
  'labs/three_phase_commit/armed_crashes.cpp',
  'labs/three_phase_commit/coordinator.cpp',
  'labs/three_phase_commit/election.cpp',
  'labs/three_phase_commit/journal.cpp',
  'labs/three_phase_commit/master_command.cpp',
  'labs/three_phase_commit/message.cpp',
  'labs/three_phase_commit/participant.cpp',
  'labs/three_phase_commit/playlist.cpp',
  'labs/three_phase_commit/process.cpp',
  'labs/three_phase_commit/rally.cpp',
  'labs/three_phase_commit/recovery.cpp',
  'labs/three_phase_commit/requests.cpp',
  'labs/three_phase_commit/settling.cpp',
  'labs/three_phase_commit/state_transfer.cpp',
  'labs/three_phase_commit/termination.cpp',
  'labs/three_phase_commit/words.cpp',
)
paxos_sources = files(
  'services/paxos/acceptor.cpp',
  'labs/paxos/chat_history.cpp',
  'labs/paxos/client.cpp',
  'services/replication/client_request.cpp',
  'labs/paxos/controller.cpp',
  'services/paxos/fields.cpp',
  'services/paxos/journal.cpp',
  'labs/paxos/lab_command.cpp',
  'labs/paxos/lab_node.cpp',
  'services/paxos/leader.cpp',
  'services/paxos/learner.cpp',
  'services/paxos/member.cpp',
  'services/paxos/message.cpp',
  'services/replication/replica.cpp',
  'services/replication/replica_promises.cpp',
  'services/paxos/scout.cpp',
  'services/replication/servant.cpp',
)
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
other_core_sources = files(
  'core/agent/address.cpp',
  'core/agent/effect.cpp',
  'core/agent/event.cpp',
  'core/agent/recorder.cpp',
  'services/agents/chat.cpp',
  'labs/chatroom/chat_command.cpp',
  'labs/chatroom/chatroom_promises.cpp',
  'services/agents/counter.cpp',
  'services/agents/dummy.cpp',
  'services/agents/echo.cpp',
  'services/agents/echo_promises.cpp',
  'services/kvs/fields.cpp',
  'services/kvs/key_value_store.cpp',
  'services/agents/mutex.cpp',
  'services/kvs/store_client.cpp',
  'services/kvs/store_notes.cpp',
  'services/kvs/store_request.cpp',
  'services/agents/terminal.cpp',
  'core/link/config.cpp',
  'core/link/dialer.cpp',
  'core/link/excuse.cpp',
  'core/link/round_trip.cpp',
  'core/link/told_records.cpp',
  'core/node/contract.cpp',
  'core/node/recording.cpp',
  'core/node/replay.cpp',
  'core/observe/chronicle.cpp',
  'core/observe/event.cpp',
  'core/observe/stream.cpp',
  'core/observe/text.cpp',
  'core/record/codec.cpp',
  'core/record/encoder.cpp',
  'core/record/format.cpp',
  'core/record/reader.cpp',
  'core/record/schema.cpp',
  'core/record/segment_reader.cpp',
  'core/record/writer.cpp',
  'core/store/codec.cpp',
  'core/store/contents.cpp',
  'core/store/identity.cpp',
  'core/store/recovery.cpp',
  'core/store/refusal.cpp',
  'core/store/segments.cpp',
  'core/store/steps.cpp',
  'core/store/value_reader.cpp',
  'core/wire/foreign.cpp',
  'core/wire/master_line.cpp',
)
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
  files(
    'analysis/feed/json.cpp',
    'analysis/feed/metrics.cpp',
    'analysis/feed/overview.cpp',
    'analysis/feed/told.cpp',
    'analysis/feed/topics.cpp',
  ),
  include_directories: includes,
  dependencies: [core_dep, dependency('nlohmann_json', include_type: 'system')])
feed_dep = declare_dependency(link_with: feed, dependencies: core_dep)

# What clients of a store have seen, and whether it is consistent.
history = static_library('ovid_history',
  files(
    'analysis/history/checker.cpp',
    'analysis/history/conflicts.cpp',
    'analysis/history/drawing.cpp',
    'analysis/history/edn.cpp',
    'analysis/history/foresight.cpp',
    'analysis/history/jepsen.cpp',
    'analysis/history/json_lines.cpp',
    'analysis/history/operation.cpp',
    'analysis/history/puzzle.cpp',
    'analysis/history/reading.cpp',
    'analysis/history/search.cpp',
    'analysis/history/states.cpp',
    'analysis/history/visited.cpp',
  ),
  include_directories: includes,
  dependencies: [fmt, dependency('nlohmann_json', include_type: 'system')])
history_dep = declare_dependency(link_with: history, include_directories: includes)

# Stores on real files.
disk = static_library('ovid_disk',
  files(
    'drivers/disk/durable_log.cpp',
    'drivers/disk/folder.cpp',
    'drivers/disk/recordings.cpp',
    'drivers/disk/tape.cpp',
    'drivers/disk/worker.cpp',
    'drivers/disk/writer.cpp',
  ),
  override_options: replaceable,
  include_directories: includes, dependencies: [core_dep, dependency('threads')])
disk_dep = declare_dependency(
  link_with: disk, dependencies: [core_dep, dependency('threads')])

# The driver on ZeroMQ.
net = static_library('ovid_net',
  files(
    'drivers/net/connection.cpp',
    'drivers/net/descriptors.cpp',
    'drivers/net/epoll.cpp',
    'drivers/net/feed.cpp',
    'drivers/net/feed_listener.cpp',
    'drivers/net/figures.cpp',
    'drivers/net/file_store.cpp',
    'drivers/net/greeting.cpp',
    'drivers/net/io_thread.cpp',
    'drivers/net/loop.cpp',
    'drivers/net/master_door.cpp',
    'drivers/net/mesh.cpp',
    'drivers/net/monitor.cpp',
    'drivers/net/process_id.cpp',
    'drivers/net/question.cpp',
    'drivers/net/replies.cpp',
    'drivers/net/reply_stream.cpp',
    'drivers/net/socket_teller.cpp',
    'drivers/net/terminal.cpp',
    'drivers/net/zmq.cpp',
  ),
  include_directories: includes, dependencies: [disk_dep, feed_dep, zmq])
net_dep = declare_dependency(link_with: net, dependencies: [disk_dep, feed_dep, zmq])

# The simulator's network and disk, which are of use without the rest.
sim_network = static_library('ovid_sim_network',
  files(
    'sim/network/agenda.cpp',
    'sim/network/flight.cpp',
    'sim/folder.cpp',
    'sim/network/held_paths.cpp',
    'sim/network/hold.cpp',
    'sim/network/network.cpp',
    'sim/network/network_end.cpp',
    'sim/network/path_quality.cpp',
    'sim/network/poor_path.cpp',
    'sim/network/poor_paths.cpp',
    'sim/network/tampering.cpp',
  ),
  include_directories: includes, dependencies: fmt)
sim_network_dep = declare_dependency(link_with: sim_network, dependencies: core_dep)

# The simulator.
sim = static_library('ovid_sim',
  files(
    'sim/faults/action.cpp',
    'sim/campaign.cpp',
    'sim/checkers/contract_checker.cpp',
    'sim/checkers/convergence_checker.cpp',
    'sim/disk.cpp',
    'sim/checkers/farewell_checker.cpp',
    'sim/faults/fault_injector.cpp',
    'sim/checkers/healthy_checker.cpp',
    'sim/host.cpp',
    'sim/faults/kill_point.cpp',
    'sim/checkers/ledger_checker.cpp',
    'sim/checkers/limit_checker.cpp',
    'sim/checkers/limits.cpp',
    'sim/checkers/liveness_checker.cpp',
    'sim/lives.cpp',
    'sim/faults/outsiders.cpp',
    'sim/past_life.cpp',
    'sim/faults/quiet.cpp',
    'sim/recording.cpp',
    'sim/faults/schedule.cpp',
    'sim/faults/script.cpp',
    'sim/faults/sequence.cpp',
    'sim/checkers/session_checker.cpp',
    'sim/checkers/stream_checker.cpp',
    'sim/faults/troubles.cpp',
    'sim/witness.cpp',
    'sim/world.cpp',
    'sim/zoo.cpp',
  ),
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
  files(
    'analysis/view/causes.cpp',
    'analysis/view/diagram.cpp',
    'analysis/view/drawn_times.cpp',
    'analysis/view/exports.cpp',
    'analysis/view/figure.cpp',
    'analysis/view/page.cpp',
    'analysis/view/page_data.cpp',
    'analysis/view/run.cpp',
  ),
  include_directories: includes,
  dependencies: [core_dep, dependency('nlohmann_json', include_type: 'system')])
view_dep = declare_dependency(link_with: view, dependencies: core_dep)

# Configurations: agents, boxes and routes.
config_sources = files(
  'wiring/config/attribute_reader.cpp',
  'wiring/config/attributes.cpp',
  'wiring/config/box_reader.cpp',
  'wiring/config/complaints.cpp',
  'wiring/config/json.cpp',
  'wiring/config/json_mistake.cpp',
  'wiring/config/mistake.cpp',
  'wiring/config/picture.cpp',
  'wiring/config/reader.cpp',
  'wiring/config/route_reader.cpp',
  'wiring/config/table.cpp',
)
nlohmann_json = dependency('nlohmann_json', include_type: 'system')
config = static_library('ovid_config', config_sources,
  include_directories: includes, dependencies: [fmt, nlohmann_json])
config_dep = declare_dependency(
  link_with: config, include_directories: includes, dependencies: fmt)

# Agents in boxes.
box = static_library('ovid_box',
  files('wiring/box/disturbed.cpp', 'wiring/box/placement.cpp', 'wiring/box/scripted.cpp', 'wiring/box/wired.cpp'),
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
  files(
    'app/runtime/agent_kinds.cpp',
    'app/cli/answer.cpp',
    'app/cli/arguments.cpp',
    'app/runtime/box_agents.cpp',
    'app/runtime/box_options.cpp',
    'app/commands/grid/box_process.cpp',
    'app/commands/grid/box_processes.cpp',
    'app/commands/sim/box_simulation.cpp',
    'app/commands/chat/chat.cpp',
    'app/commands/sim/chat_masters.cpp',
    'app/commands/chat/chat_news.cpp',
    'app/commands/chat/chat_view.cpp',
    'app/commands/config/check_command.cpp',
    'app/os/clocks.cpp',
    'app/runtime/configuration_file.cpp',
    'app/cli/console.cpp',
    'app/commands/chat/conversation.cpp',
    'app/commands/inspect/data_command.cpp',
    'app/commands/inspect/deflated.cpp',
    'app/commands/doctor/diagnosis.cpp',
    'app/commands/doctor/doctor_command.cpp',
    'app/commands/inspect/draw_command.cpp',
    'app/cli/editing_console.cpp',
    'app/commands/doctor/examination.cpp',
    'app/commands/monitor/feed_choice.cpp',
    'app/commands/monitor/feed_news.cpp',
    'app/runtime/feed_places.cpp',
    'app/os/files.cpp',
    'app/commands/config/graphviz.cpp',
    'app/commands/grid/grid_command.cpp',
    'app/os/growing_memory.cpp',
    'app/os/host_address.cpp',
    'app/os/local_addresses.cpp',
    'app/runtime/into_file.cpp',
    'app/commands/sim/lab_simulation.cpp',
    'app/commands/inspect/linearizable_command.cpp',
    'app/runtime/log.cpp',
    'app/runtime/log_line.cpp',
    'app/runtime/log_writer.cpp',
    'app/commands/doctor/machine_diagnosis.cpp',
    'app/commands/monitor/metrics_command.cpp',
    'app/commands/doctor/node_diagnosis.cpp',
    'app/runtime/node_feed.cpp',
    'app/runtime/node_options.cpp',
    'app/runtime/node_recording.cpp',
    'app/runtime/node_store.cpp',
    'app/options.cpp',
    'app/commands/labs/paxos_compare.cpp',
    'app/commands/labs/paxos_config.cpp',
    'app/commands/config/plan_command.cpp',
    'app/commands/sim/playlist_masters.cpp',
    'app/commands/inspect/record_command.cpp',
    'app/commands/inspect/recorded_history.cpp',
    'app/commands/inspect/recorded_run.cpp',
    'app/commands/sim/replay_command.cpp',
    'app/commands/chat/person.cpp',
    'app/runtime/person_thread.cpp',
    'app/os/processes.cpp',
    'app/program.cpp',
    'app/os/resources.cpp',
    'app/cli/results.cpp',
    'app/commands/sim/seed_runs.cpp',
    'app/commands/inspect/show_command.cpp',
    'app/os/signals.cpp',
    'app/commands/sim/sim_command.cpp',
    'app/commands/sim/sim_recording.cpp',
    'app/commands/sim/sim_setting.cpp',
    'services/kvs/store_history.cpp',
    'app/cli/surroundings.cpp',
    'app/os/tcp_table.cpp',
    'app/runtime/terminal_thread.cpp',
    'app/commands/monitor/top_command.cpp',
    'app/commands/monitor/top_screen.cpp',
    'app/commands/monitor/watch_command.cpp',
    'app/commands/doctor/wire_versions.cpp',
  ),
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
  files(
    'bench/asker.cpp',
    'bench/bare_latency.cpp',
    'bench/bare_rate.cpp',
    'bench/bare_store.cpp',
    'bench/batches.cpp',
    'bench/boxes.cpp',
    'bench/child.cpp',
    'bench/client.cpp',
    'bench/commit_figures.cpp',
    'bench/commit_load.cpp',
    'bench/contenders.cpp',
    'bench/etcd_group.cpp',
    'bench/folder.cpp',
    'bench/grid.cpp',
    'bench/grid_figures.cpp',
    'bench/grid_rate.cpp',
    'bench/inbox.cpp',
    'bench/keepers.cpp',
    'bench/loopback.cpp',
    'bench/measure.cpp',
    'bench/nats_rate.cpp',
    'bench/node_latency.cpp',
    'bench/options.cpp',
    'bench/paxos_group.cpp',
    'bench/round_trips.cpp',
    'bench/service_figures.cpp',
    'bench/sqlite_keeper.cpp',
    'bench/statistics.cpp',
    'bench/store_figures.cpp',
    'bench/table.cpp',
    'bench/tcp_fan_out.cpp',
    'bench/tcp_mesh.cpp',
    'bench/team.cpp',
    'bench/transactions.cpp',
    'bench/watched.cpp',
  ),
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
