unit_services += files(
  'disturbed_test.cpp',
  'numbered_store_test.cpp',
  'picture_test.cpp',
  'placement_test.cpp',
  'service_test.cpp',
  'store_client_test.cpp',
  'wired_test.cpp',
)
