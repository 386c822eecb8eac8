wiring_box_files = files(
  'disturbed.cpp',
  'placement.cpp',
  'scripted.cpp',
  'wired.cpp',
)
