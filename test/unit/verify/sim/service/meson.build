unit_app += files(
  'application_run_test.cpp',
  'box_simulation_test.cpp',
  'deadline_checker_test.cpp',
  'explorer_model_test.cpp',
  'redis_history_test.cpp',
  'scripted_test.cpp',
  'service_run_test.cpp',
  'table_model_test.cpp',
)
