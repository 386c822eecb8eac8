analysis_transactions_files = files(
  'anomalies.cpp',
  'dependency_graph.cpp',
  'transaction.cpp',
)
