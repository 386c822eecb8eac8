gateways_http_files = files(
  'openapi.cpp',
  'parser.cpp',
  'query_string.cpp',
  'response.cpp',
  'route.cpp',
  'server.cpp',
  'session.cpp',
)
