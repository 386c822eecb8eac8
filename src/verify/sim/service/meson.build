sim_service_files = files(
  'agent_trace.cpp',
  'box_services.cpp',
  'campaign.cpp',
  'run.cpp',
  'scenario.cpp',
  'service_run.cpp',
)
