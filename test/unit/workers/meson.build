unit_entities += files(
  'handler_worker_test.cpp',
  'lifecycle_test.cpp',
  'worker_messages_test.cpp',
)
