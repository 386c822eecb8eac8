app_security_files = files(
  'certificate.cpp',
  'credentials.cpp',
  'keys_command.cpp',
  'node_keys.cpp',
  'toml_editor.cpp',
)
