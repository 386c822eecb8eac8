// What the page knows of the kinds of events: into which group of the filter they belong, and how
// they look. Names are those of src/core/observe; other kinds are drawn as dots.

const GROUPS = {
  messages: 'Messages',
  acknowledgements: 'Acknowledgements',
  peers: 'Failure detection',
  agents: 'Clients and agents',
  processes: 'Process lifecycle',
  losses: 'Losses',
  connections: 'Connections',
  details: 'Details',
};

// Group, title, mark. `alone`: drawn singly however many events are in view. `hidden`: until it is
// asked for in the filter.
const KINDS = {
  records_sent: ['messages', 'sent', 'sent'],
  records_delivered: ['messages', 'received', 'received'],
  text_of_record: ['messages', 'contents', 'none', 'hidden'],
  records_offered: ['messages', 'queued', 'sent', 'hidden'],
  records_acknowledged: ['acknowledgements', 'acknowledged', 'small'],
  session_began: ['peers', 'peer up', 'sees'],
  session_ended: ['peers', 'peer down', 'suspects', 'alone'],
  silence_excused: ['peers', 'timeout extended after a local stall', 'warning'],
  second_process: ['peers', 'duplicate node id', 'warning'],
  not_reached: ['peers', 'peers unreachable', 'dot'],
  silence_limit: ['peers', 'failure timeout', 'dot', 'hidden'],
  epoch_drawn: ['peers', 'session offered', 'small', 'hidden'],
  link_state: ['peers', 'link state', 'small', 'hidden'],
  line_read: ['agents', 'client request', 'line'],
  replied: ['agents', 'reply to a client', 'answer'],
  repeated: ['agents', 'repeated request and reply', 'small', 'hidden'],
  agent_note: ['agents', 'agent log entry', 'note'],
  client_disconnected: ['agents', 'client disconnected', 'warning'],
  line_too_long: ['agents', 'line too long', 'warning'],
  incarnation_drawn: ['processes', 'process starts', 'start', 'alone'],
  node_started: ['processes', 'node is ready', 'dot'],
  node_crashes: ['processes', 'agent crashes its node', 'warning'],
  node_failed: ['processes', 'node fails', 'crash', 'alone'],
  signal_ends_node: ['processes', 'stopped by a signal', 'stop', 'alone'],
  crashed: ['processes', 'crash', 'crash', 'alone'],
  signal_ignored: ['processes', 'signal ignored', 'dot'],
  option_remark: ['processes', 'option warning', 'dot'],
  dropped: ['losses', 'message dropped', 'loss', 'alone'],
  events_lost: ['losses', 'events not recorded', 'loss', 'alone'],
  connection_made: ['connections', 'connected', 'small', 'hidden'],
  connection_lost: ['connections', 'connection lost', 'warning'],
  connection_refused: ['connections', 'connection refused', 'small', 'hidden'],
  connection_timed_out: ['connections', 'unreachable or timed out', 'small', 'hidden'],
  connected_to_itself: ['connections', 'connected to itself', 'small', 'hidden'],
  handshake_missing: ['connections', 'handshake missing', 'small', 'hidden'],
  socket_event: ['connections', 'socket event', 'small', 'hidden'],
  backpressure: ['details', 'backpressure', 'small', 'hidden'],
  late: ['details', 'event loop stall', 'small', 'hidden'],
  figures_of_group: ['details', 'replica statistics', 'small', 'hidden'],
  figures_of_link: ['details', 'link statistics', 'small', 'hidden'],
  figures_of_node: ['details', 'node statistics', 'small', 'hidden'],
};

/** The kind of that name: {name, group, title, mark, alone, hidden}. */
function kindOf(name) {
  const [group, title, mark, when] =
      KINDS[name] ?? ['details', name.replaceAll('_', ' '), 'dot', 'hidden'];
  return {name, group, title, mark, alone: when === 'alone', hidden: when === 'hidden'};
}
