app_commands_operate_files = files(
  'apply_command.cpp',
  'backup_command.cpp',
  'backup_file.cpp',
  'backup_salvage.cpp',
  'call_command.cpp',
  'file_differences.cpp',
  'operator_commands.cpp',
  'progress.cpp',
  'restore_command.cpp',
  'restore_source.cpp',
  'status_command.cpp',
  'upgrade_command.cpp',
)
