core_node_files = files(
  'address_prefix.cpp',
  'contract.cpp',
  'held_effects.cpp',
  'node.cpp',
  'recording.cpp',
  'replay.cpp',
  'routes.cpp',
  'seat.cpp',
  'turn_effects.cpp',
)
