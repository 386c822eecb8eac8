tickets = executable('tickets', meson.project_source_root() / 'examples/tickets/main.cpp',
  link_args: test_linker, link_whole: libraries, dependencies: app_dep)
election = executable('election', meson.project_source_root() / 'examples/election/main.cpp',
  link_args: test_linker, link_whole: libraries, dependencies: app_dep)
stream = executable('stream', 'stream_main.cpp',
  override_options: cold, link_args: test_linker, dependencies: app_dep)
simulators = {'tickets': tickets, 'election': election, 'stream': stream, 'next': ovid_next,
  'versions': stream, 'bank': stream}
campaigns = []
foreach line : import('fs').read('campaigns.ini').split('\n')
  if line.startswith('[')
    name = line.strip('[]')
    word = name.split()[0]
    simulator = simulators.get(word, ovid)
    test('campaign ' + name, python, args: ['-B', files('campaign_test.py'), simulator, name],
      suite: word in ['next', 'two'] or name == 'bank progress' ? 'sim' : ['sim', 'quick'], timeout: 600)
    campaigns += [simulator, name]
  endif
endforeach
test('fresh seeds', python, args: ['-B', files('fresh_seeds.py'), ovid, campaigns],
  suite: ['long', 'timed'], is_parallel: false, timeout: 0)
test('fresh seeds runner', python, args: ['-B', files('fresh_seeds_test.py')], suite: 'sim')

# The libraries that may hold bugs of planted.txt. Only those that do are compiled again.
plantable = [core_sources, cluster_sources, kvs_files, entities_files,
  [gateways_files, gateways_protocol_files], operator_sources, gateways_http_files]
planted_units = ['planted_table.cpp']
plant_arguments = ['@INPUT@', '@OUTPUT0@']
foreach sources : plantable
  plant_arguments += ['--', '@OUTPUT' + planted_units.length().to_string() + '@', sources]
  planted_units += 'planted_@0@.cpp'.format(planted_units.length())
endforeach
planted_cluster = custom_target('planted_cluster', input: 'planted.txt', output: planted_units,
  depend_files: plant, command: [python, '-B', plant, plant_arguments])
cluster_planted = executable('cluster_planted', 'planted_test.cpp', planted_cluster,
  link_with: planted_search, build_by_default: false,
  kwargs: planted_settings + {'cpp_args': ['-w', http_args]})
if get_option('b_sanitize') == 'none'
  test('cluster planted scripted', cluster_planted, args: '--scripted',
    workdir: meson.project_source_root(), suite: 'sim', timeout: 600)
  test('cluster planted', cluster_planted, workdir: meson.project_source_root(),
    kwargs: long_planted_test)
endif
