unit_app += files(
  'arguments_test.cpp',
  'surroundings_test.cpp',
)
