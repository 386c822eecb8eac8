workers_files = files(
  'box_workers.cpp',
  'direct_worker.cpp',
  'reply_line.cpp',
  'supervision/handler_worker.cpp',
  'supervision/lifecycle.cpp',
  'supervision/request_queue.cpp',
  'supervision/restarts.cpp',
  'supervision/suspects.cpp',
  'task_worker.cpp',
  'worker_application.cpp',
  'worker_messages.cpp',
  'worker_process.cpp',
)
