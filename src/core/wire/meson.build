core_wire_files = files(
  'foreign.cpp',
  'master_line.cpp',
)
