# Tests of real processes, by subject.
system_env = {
  'OVID': ovid.full_path(),
  'OVID_SANITIZED': get_option('b_sanitize') == 'none' ? '0' : '1',
}

if get_option('b_sanitize') == 'none'  # does not test what is compiled
  subdir('lab_tools')
endif
subdir('node')
subdir('os')
subdir('library')
subdir('python')
subdir('javascript')
subdir('libraries')
subdir('explore')
subdir('maelstrom')
subdir('security')
subdir('boxes')
subdir('upgrade')
subdir('faults')
subdir('service')
subdir('soak')
subdir('deployment')
subdir('bench')
subdir('wireshark')
subdir('view')
