unit_services += files(
  'message_test.cpp',
  'order_test.cpp',
  'safety_test.cpp',
)
