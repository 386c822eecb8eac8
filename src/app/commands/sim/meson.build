app_commands_sim_files = files(
  'chat_masters.cpp',
  'lab_simulation.cpp',
  'playlist_masters.cpp',
  'replay_command.cpp',
  'report.cpp',
  'seed_runs.cpp',
  'sim_command.cpp',
  'sim_options.cpp',
  'sim_recording.cpp',
  'sim_setting.cpp',
  'workers.cpp',
)
