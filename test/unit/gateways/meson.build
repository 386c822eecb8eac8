unit_services += files(
  'resp_session_test.cpp',
  'sentinel_test.cpp',
  'zmq_sessions_test.cpp',
)
