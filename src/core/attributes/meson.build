core_attributes_files = files(
  'attributes.cpp',
)
