explore_files = files(
  'execution.cpp',
  'fairness.cpp',
  'leads_to.cpp',
  'model.cpp',
  'process.cpp',
  'rules.cpp',
  'schedule.cpp',
  'search.cpp',
  'shrink.cpp',
  'state_set.cpp',
  'walk.cpp',
)
