maelstrom_files = files(
  'cluster.cpp',
  'exec_agent.cpp',
  'exec_kind.cpp',
  'findings.cpp',
  'message.cpp',
  'nemesis.cpp',
  'results.cpp',
  'services.cpp',
  'test_run.cpp',
  'workload.cpp',
)
