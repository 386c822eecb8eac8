kinds_files = files(
  'agent_kinds.cpp',
  'box_agents.cpp',
  'service_spec.cpp',
  'workloads.cpp',
)
