gateways_files = files(
  'gateways.cpp',
  'refusals.cpp',
  'routing_ids.cpp',
  'tcp_gateway.cpp',
  'tls.cpp',
  'zmq_gateway.cpp',
)
