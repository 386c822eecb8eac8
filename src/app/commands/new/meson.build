project_templates = []
foreach name : [
  'python/tickets/tickets.py',
  'python/tickets/tickets.toml',
  'python/tickets/test_tickets.py',
  'tickets/dispenser.hpp',
  'tickets/dispenser_test.cpp',
  'tickets/main.cpp',
  'tickets/meson.build',
  'tickets/tickets.toml',
]
  project_templates += files('../../../../examples' / name)
endforeach
app_commands_new_files = [
  files('new_command.cpp'),
  custom_target(input: project_templates, output: 'templates.cpp',
    command: [find_program('python3'), '-B', files('embed.py'), '@OUTPUT@',
      '@INPUT@']),
]
