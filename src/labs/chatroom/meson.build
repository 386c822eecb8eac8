labs_chatroom_files = files(
  'chat_command.cpp',
  'chatroom_promises.cpp',
)
