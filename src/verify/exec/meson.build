exec_files = files('child.cpp', 'process.cpp', 'race_detector.cpp')
if host_machine.cpu_family() == 'x86_64'
  exec_files += files('blocking_calls.cpp', 'descriptors.cpp', 'scheduler.cpp', 'shared_clock.cpp',
    'system_calls.cpp', 'watchdog.cpp')
endif
