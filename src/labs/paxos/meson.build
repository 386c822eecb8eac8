labs_paxos_files = files(
  'chat_history.cpp',
  'client.cpp',
  'controller.cpp',
  'lab_command.cpp',
  'lab_node.cpp',
)
