unit_services += files(
  'connection_lifecycle_test.cpp',
  'http_query_string_test.cpp',
  'http_session_test.cpp',
  'http_stream_test.cpp',
  'joining_caller_test.cpp',
  'openapi_test.cpp',
  'resp_session_test.cpp',
  'sentinel_test.cpp',
  'zmq_sessions_test.cpp',
)
