sim_service_faults_files = files(
  'agent_network.cpp',
  'agent_releases.cpp',
  'change_stress.cpp',
  'disk_losses.cpp',
  'fake_tasks.cpp',
  'late_handlers.cpp',
  'message_faults.cpp',
  'planned_restarts.cpp',
  'scriptless_boxes.cpp',
  'upgrades.cpp',
  'wrong_clocks.cpp',
  'zone_outage.cpp',
)
