gateways_protocol_files = files(
  'blocked_pop.cpp',
  'connection_commands.cpp',
  'gateway_commands.cpp',
  'resp_dispatch.cpp',
  'resp_parser.cpp',
  'resp_server.cpp',
  'resp_session.cpp',
  'sentinel.cpp',
  'server_info.cpp',
  'split_command.cpp',
  'subscriptions.cpp',
  'zmq_sessions.cpp',
)
