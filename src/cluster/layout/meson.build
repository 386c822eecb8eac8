cluster_layout_files = files(
  'controller.cpp',
  'fence.cpp',
  'layout.cpp',
  'level.cpp',
  'planner.cpp',
  'report.cpp',
  'upgrade.cpp',
)
