gateways_protocol_files = files(
  'connection_commands.cpp',
  'resp_parser.cpp',
  'resp_session.cpp',
  'zmq_sessions.cpp',
)
