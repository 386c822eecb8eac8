gateways_http_files = files(
  'event_stream.cpp',
  'named_schemas.cpp',
  'openapi.cpp',
  'parser.cpp',
  'query_string.cpp',
  'response.cpp',
  'route.cpp',
  'server.cpp',
  'session.cpp',
  'shared_queries.cpp',
)
