platform_cli_files = files(
  'answer.cpp',
  'arguments.cpp',
  'commands.cpp',
  'console.cpp',
  'editing_console.cpp',
  'help.cpp',
  'results.cpp',
  'suggestion.cpp',
  'surroundings.cpp',
  'version.cpp',
)
