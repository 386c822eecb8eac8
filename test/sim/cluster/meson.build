tickets = executable('tickets', meson.project_source_root() / 'examples/tickets/main.cpp',
  link_args: test_linker, link_whole: libraries, dependencies: app_dep)
election = executable('election', meson.project_source_root() / 'examples/election/main.cpp',
  link_args: test_linker, link_whole: libraries, dependencies: app_dep)
stream = executable('stream', 'stream_main.cpp',
  override_options: warm, link_args: test_linker, dependencies: [app_dep, nlohmann_json])
simulators = {'tickets': tickets, 'election': election, 'stream': stream, 'next': ovid_next,
  'versions': stream, 'bank': stream, 'auctions': stream}
campaigns = []
foreach line : fs.read('campaigns.ini').split('\n')
  name = line.strip('[]')
  if line.startswith('[') and (name != 'next release' or get_option('long_tests'))
    simulator = simulators.get(name.split()[0], ovid)
    campaign = ['-B', files('campaign_test.py'), simulator, name]
    is_slow = name in ['two levels', 'bank two levels', 'bank progress', 'bank draining versions',
      'bank draining changes', 'bank slow workers', 'bank wrong clocks', 'auctions http',
      'auctions changes', 'three zones']
    if name != 'next release'
      test('campaign ' + name, python, args: campaign, timeout: 600,
        suite: is_slow ? ['sim', 'regular'] : ['sim', 'quick'])
    endif
    test('campaign ' + name + ' long', python, args: campaign,
      kwargs: long_test + {'suite': long_nightly})
    campaigns += [simulator, name]
  endif
endforeach
test('rare states', python, args: ['-B', files('rare_states_test.py')], suite: ['sim', 'regular'])
test('fresh seeds', python, args: ['-B', files('fresh_seeds.py'), ovid, campaigns],
  suite: ['long', 'timed'], is_parallel: false, timeout: 0)
test('fresh seeds runner', python, args: ['-B', files('fresh_seeds_test.py')], suite: ['sim', 'regular'])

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
  depend_files: plant, command: [python, '-B', plant, plant_arguments], build_by_default: true)
if get_option('long_tests')
  cluster_planted = executable('cluster_planted', 'planted_test.cpp', planted_cluster,
    link_with: planted_search, kwargs: planted_settings + {'cpp_args': ['-w', http_args]})
  test('cluster planted scripted', cluster_planted, args: '--scripted',
    workdir: meson.project_source_root(), kwargs: long_planted_test)
  test('cluster planted', cluster_planted, workdir: meson.project_source_root(),
    kwargs: long_planted_test)
endif
