sim_checkers_files = files(
  'contract_checker.cpp',
  'convergence_checker.cpp',
  'farewell_checker.cpp',
  'healthy_checker.cpp',
  'ledger_checker.cpp',
  'limit_checker.cpp',
  'limits.cpp',
  'liveness_checker.cpp',
  'session_checker.cpp',
  'stream_checker.cpp',
)
