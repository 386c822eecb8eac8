app_commands_status_files = files(
  'credential_plan.cpp',
  'credential_query.cpp',
  'method_report.cpp',
  'request_rates.cpp',
  'rollout_status.cpp',
  'status_command.cpp',
  'status_options.cpp',
  'status_page.cpp',
  'status_report.cpp',
)
status_page_files = files(
  'page/calls.js',
  'page/chart.js',
  'page/dom.js',
  'page/entities.js',
  'page/entity_list.js',
  'page/grid.js',
  'page/main.js',
  'page/status.css',
  'page/timeline.js',
  'page/workflows.js',
)
