unit_app += files('code_monitor_test.cpp')
unit_entities += files(
  'handler_worker_test.cpp',
  'lifecycle_test.cpp',
  'suspects_test.cpp',
  'worker_messages_test.cpp',
)
