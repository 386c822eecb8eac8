unit_core += files(
  'contract_test.cpp',
  'crash_test.cpp',
  'harness.cpp',
  'held_effects_test.cpp',
  'node_test.cpp',
  'routes_test.cpp',
  'seat_test.cpp',
  'turn_effects_test.cpp',
)
