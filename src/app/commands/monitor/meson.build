# The program ovid-labs needs only these.
app_commands_watch_files = files(
  'feed_choice.cpp',
  'feed_news.cpp',
  'watch_command.cpp',
)
app_commands_monitor_files = files(
  'call_metrics.cpp',
  'feed_file.cpp',
  'metrics_command.cpp',
  'probe_command.cpp',
  'top_command.cpp',
  'top_screen.cpp',
)
