tickets = executable('tickets', meson.project_source_root() / 'examples/tickets/main.cpp',
  link_args: test_linker, link_whole: libraries, dependencies: app_dep)
election = executable('election', meson.project_source_root() / 'examples/election/main.cpp',
  link_args: test_linker, link_whole: libraries, dependencies: app_dep)
stream = executable('stream', 'stream_main.cpp',
  override_options: cold, link_args: test_linker, dependencies: app_dep)
simulators = {'tickets': tickets, 'election': election, 'stream': stream, 'next': ovid_next,
  'versions': stream}
foreach line : import('fs').read('campaigns.ini').split('\n')
  if line.startswith('[')
    name = line.strip('[]')
    args = ['-B', files('campaign_test.py'), simulators.get(name.split()[0], ovid), name]
    test('campaign ' + name, python, args: [args, '40'], suite: 'sim', timeout: 600)
    test('campaign @0@ long'.format(name), python, args: [args, 'long'], kwargs: long_test)
  endif
endforeach

# The libraries that may hold bugs of planted.txt. Only those that do are compiled again.
plantable = [core_sources, cluster_sources, kvs_files,
  [gateways_files, gateways_protocol_files], operator_sources]
planted_units = ['planted_table.cpp']
plant_arguments = ['@INPUT@', '@OUTPUT0@']
foreach sources : plantable
  plant_arguments += ['--', '@OUTPUT' + planted_units.length().to_string() + '@', sources]
  planted_units += 'planted_@0@.cpp'.format(planted_units.length())
endforeach
planted_cluster = custom_target('planted_cluster', input: 'planted.txt', output: planted_units,
  depend_files: plant, command: [python, '-B', plant, plant_arguments])
cluster_planted = executable('cluster_planted', 'planted_test.cpp', planted_cluster,
  link_with: planted_search, build_by_default: false, kwargs: planted_settings)
if get_option('long_tests') and get_option('b_sanitize') == 'none'
  test('cluster planted', cluster_planted, workdir: meson.project_source_root(), kwargs: long_test)
endif
