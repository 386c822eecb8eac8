server_service_files = files(
  'call_client.cpp',
  'call_meters.cpp',
  'gateway_settings.cpp',
  'grid_client.cpp',
  'group_figures.cpp',
  'key_endorsements.cpp',
  'member_discovery.cpp',
  'probe_socket.cpp',
  'readiness.cpp',
  'service_box.cpp',
  'service_files.cpp',
)
