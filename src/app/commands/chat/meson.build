app_commands_chat_files = files(
  'chat.cpp',
  'chat_news.cpp',
  'chat_view.cpp',
  'conversation.cpp',
  'person.cpp',
)
