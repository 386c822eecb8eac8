# For the state counts, and for measure.py, which is why it is optimized.
two_phase = executable('two_phase', 'two_phase_main.cpp',
  link_args: test_linker, dependencies: app_dep)
