core_table_files = files(
  'sequence.cpp',
  'table.cpp',
)
