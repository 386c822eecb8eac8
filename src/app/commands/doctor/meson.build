app_commands_doctor_files = files(
  'diagnosis.cpp',
  'doctor_command.cpp',
  'examination.cpp',
  'machine_diagnosis.cpp',
  'node_diagnosis.cpp',
  'remote_diagnosis.cpp',
  'running_box.cpp',
)
