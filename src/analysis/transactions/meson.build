analysis_transactions_files = files(
  'anomalies.cpp',
  'dependency_graph.cpp',
  'register_order.cpp',
  'transaction.cpp',
)
