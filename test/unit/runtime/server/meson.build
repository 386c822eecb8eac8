unit_app += files(
  'gateway_settings_test.cpp',
  'log_line_test.cpp',
  'log_writer_test.cpp',
  'node_options_test.cpp',
)
