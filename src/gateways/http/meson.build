gateways_http_files = files(
  'named_schemas.cpp',
  'openapi.cpp',
  'parser.cpp',
  'query_string.cpp',
  'response.cpp',
  'route.cpp',
  'server.cpp',
  'session.cpp',
)
