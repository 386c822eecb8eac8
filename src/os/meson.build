os_files = files(
  'child_process.cpp',
  'clocks.cpp',
  'files.cpp',
  'growing_memory.cpp',
  'host_address.cpp',
  'local_addresses.cpp',
  'processes.cpp',
  'program_hash.cpp',
  'resources.cpp',
  'signals.cpp',
  'tcp_table.cpp',
  'temporary.cpp',
)
