kinds_examples_files = files(
  'lease.cpp',
  'orders.cpp',
  'stock.cpp',
)
