gateways_files = files(
  'gateways.cpp',
  'refusals.cpp',
  'routing_ids.cpp',
  'tcp_gateway.cpp',
  'tls.cpp',
  'x509.cpp',
  'zmq_gateway.cpp',
)
