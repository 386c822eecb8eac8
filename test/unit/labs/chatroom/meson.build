unit_services += files(
  'chat_command_test.cpp',
  'chat_log_test.cpp',
  'chatroom_promises_test.cpp',
  'chatroom_test.cpp',
)
