app_commands_entities_files = files(
  'delivery_pause.cpp',
  'entities_command.cpp',
  'entities_options.cpp',
  'entity_items.cpp',
  'entity_list.cpp',
  'entity_pages.cpp',
  'entity_tables.cpp',
  'workflow_actions.cpp',
  'workflow_report.cpp',
)
