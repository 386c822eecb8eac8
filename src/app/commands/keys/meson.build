app_commands_keys_files = files(
  'keys_command.cpp',
  'toml_editor.cpp',
)
