app_commands_monitor_files = files(
  'call_metrics.cpp',
  'feed_choice.cpp',
  'feed_news.cpp',
  'metrics_command.cpp',
  'probe_command.cpp',
  'top_command.cpp',
  'top_screen.cpp',
  'watch_command.cpp',
)
