cluster_layout_files = files(
  'controller.cpp',
  'layout.cpp',
  'level.cpp',
  'planner.cpp',
  'report.cpp',
)
