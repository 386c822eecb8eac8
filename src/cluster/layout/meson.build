cluster_layout_files = files(
  'controller.cpp',
  'layout.cpp',
  'planner.cpp',
  'report.cpp',
)
