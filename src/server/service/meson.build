server_service_files = files(
  'call_client.cpp',
  'gateway_settings.cpp',
  'grid_client.cpp',
  'group_figures.cpp',
  'health.cpp',
  'image_chunks.cpp',
  'member_discovery.cpp',
  'operator_server.cpp',
  'readiness.cpp',
  'requests.cpp',
  'service_box.cpp',
  'service_files.cpp',
)
