unit_entities += files(
  'applications_test.cpp',
  'method_health_test.cpp',
  'rollout_test.cpp',
  'shutdown_test.cpp',
)
