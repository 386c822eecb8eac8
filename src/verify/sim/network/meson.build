sim_network_files = files(
  'agenda.cpp',
  'flight.cpp',
  'held_paths.cpp',
  'hold.cpp',
  'network.cpp',
  'network_end.cpp',
  'path_quality.cpp',
  'poor_path.cpp',
  'poor_paths.cpp',
  'tampering.cpp',
)
