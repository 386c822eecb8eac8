gateways_files = files(
  'gateways.cpp',
  'resp_gateway.cpp',
  'zmq_gateway.cpp',
)
