core_wire_files = files(
  'body.cpp',
  'envelope.cpp',
  'foreign.cpp',
  'hello.cpp',
  'master_line.cpp',
  'terms.cpp',
)
