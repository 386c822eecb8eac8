unit_entities = files(
  'call_meter_test.cpp',
  'call_test.cpp',
  'check/determinism_test.cpp',
  'handler_runs_test.cpp',
  'host_test.cpp',
  'images_test.cpp',
  'inspection_test.cpp',
  'relay_test.cpp',
  'replies_test.cpp',
  'signature_test.cpp',
  'table_test.cpp',
  'workload_test.cpp',
)
