unit_app += files('code_monitor_test.cpp')
unit_entities += files(
  'gathered_reply_test.cpp',
  'handler_worker_test.cpp',
  'lifecycle_test.cpp',
  'suspects_test.cpp',
  'task_worker_test.cpp',
  'worker_messages_test.cpp',
)
