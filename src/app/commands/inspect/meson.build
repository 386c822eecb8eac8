app_commands_inspect_files = files(
  'data_command.cpp',
  'deflated.cpp',
  'draw_command.cpp',
  'linearizable_command.cpp',
  'record_command.cpp',
  'recorded_calls.cpp',
  'recorded_run.cpp',
  'show_command.cpp',
)
