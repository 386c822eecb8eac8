gateways_files = files(
  'gateways.cpp',
  'resp_gateway.cpp',
  'routing_ids.cpp',
  'tls.cpp',
  'zmq_gateway.cpp',
)
