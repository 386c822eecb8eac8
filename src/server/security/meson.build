server_security_files = files(
  'certificate.cpp',
  'credentials.cpp',
  'node_keys.cpp',
  'password_file.cpp',
  'secrets.cpp',
)
