cluster_layout_files = files(
  'agent_versions.cpp',
  'controller.cpp',
  'fence.cpp',
  'key_levels.cpp',
  'layout.cpp',
  'level.cpp',
  'planner.cpp',
  'report.cpp',
  'restore_refusal.cpp',
  'scripts.cpp',
  'upgrade.cpp',
)
