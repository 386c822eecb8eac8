# libovid-mesh needs only these.
platform_clock_files = files(
  'clocks.cpp',
)
platform_os_files = files(
  'child_process.cpp',
  'dependency_paths.cpp',
  'environment.cpp',
  'executables.cpp',
  'files.cpp',
  'growing_memory.cpp',
  'host_address.cpp',
  'invocation.cpp',
  'journal.cpp',
  'local_addresses.cpp',
  'processes.cpp',
  'program_hash.cpp',
  'redactor.cpp',
  'releases.cpp',
  'resources.cpp',
  'secret_parts.cpp',
  'signals.cpp',
  'tcp_table.cpp',
  'temporary.cpp',
)
