app_commands_maelstrom_files = files(
  'maelstrom_command.cpp',
  'maelstrom_options.cpp',
  'store.cpp',
  'transactions_command.cpp',
)
