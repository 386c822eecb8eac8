unit_app += files(
  'chat_view_test.cpp',
  'conversation_test.cpp',
  'diagnosis_test.cpp',
  'doctor_command_test.cpp',
  'ephemeral_ports_test.cpp',
  'options_test.cpp',
  'seed_runs_test.cpp',
  'sim_command_test.cpp',
)
unit_entities += files('method_report_test.cpp')
