app_commands_labs_files = files(
  'paxos_compare.cpp',
  'paxos_config.cpp',
)
