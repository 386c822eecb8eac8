exec_files = files('child.cpp', 'process.cpp')
if host_machine.cpu_family() == 'x86_64'
  exec_files += files('scheduler.cpp', 'shared_clock.cpp', 'system_calls.cpp', 'watchdog.cpp')
endif
