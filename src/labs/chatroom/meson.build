labs_chatroom_files = files(
  'chat_command.cpp',
  'chat_log.cpp',
  'chatroom.cpp',
  'chatroom_promises.cpp',
)
