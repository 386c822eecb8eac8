server_worker_files = files(
  'task_worker.cpp',
  'task_workers.cpp',
  'worker_process.cpp',
)
