# The program ovid-labs needs only these.
server_node_keys_files = files(
  'certificate.cpp',
  'credentials.cpp',
  'node_keys.cpp',
)
server_security_files = files(
  'membership.cpp',
  'password_file.cpp',
  'secrets.cpp',
)
