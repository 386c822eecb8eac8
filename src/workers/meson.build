workers_files = files(
  'handler_worker.cpp',
  'task_worker.cpp',
  'task_workers.cpp',
  'worker_application.cpp',
  'worker_keeper.cpp',
  'worker_messages.cpp',
  'worker_process.cpp',
)
