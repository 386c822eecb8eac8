# suite sim: the simulator itself, and links in the simulator.
# Written scenarios. If a change alters their output on purpose, accept the new output with
#   python3 test/sim/script_test.py --accept build/ovid test/sim/scripts/*.txt
scripts = []
foreach script : [
    'answer_before_its_question',
    'broadcast_of_a_node_that_dies',
    'crash_and_restart',
    'crash_of_its_own',
    'cut_within_a_session',
    'everybody_up',
    'forged_messages',
    'late_node_blames_nobody',
    'long_pause',
    'one_way_block',
    'partition_and_heal',
    'poor_path',
    'refused_after_cut',
    'short_pause',
    'slow_reader',
    'two_broadcasts_in_two_orders',
  ]
  scripts += files('scripts' / script + '.txt')
endforeach
test('scripts', python, args: ['-B', files('script_test.py'), ovid, scripts],
  suite: ['sim', 'quick'], timeout: 120)

# A short campaign: every promise holds, and the same seeds give the same runs.
test('campaign', python, args: ['-B', files('campaign_test.py'), ovid],
  suite: ['sim', 'regular'], timeout: 900)
test('campaign long', python, args: ['-B', files('campaign_test.py'), ovid], kwargs: long_test)

# A node of a recorded run, alone.
test('replay', python, args: ['-B', files('replay_command_test.py'), ovid], suite: ['sim', 'regular'], timeout: 120)

# If results cannot be written, the program fails; success means that at least one seed was run.
test('results', python, args: ['-B', files('results_test.py'), ovid],
  suite: ['sim', 'regular'], timeout: 120)

# The commands of symptoms.toml reproduce the messages of docs/labs/troubleshooting.md.
test('page', python, args: ['-B', files('page_test.py'), ovid, '-v'], suite: ['sim', 'regular'],
  timeout: 300, priority: 1)

# Tests of the program that runs scripts.
test('harness', python, args: ['-B', files('harness_test.py'), ovid], suite: ['sim', 'regular'], timeout: 60)

if get_option('b_sanitize') == 'none'
  # The later labs: what is promised holds.
  foreach lab : ['threephase', 'paxos']
    campaign = ['sim', '--lab', lab, '--seconds', '10', '--seeds']
    test('lab ' + lab, ovid, args: [campaign, '1..20'], suite: ['sim', 'quick'], timeout: 300)
    test('lab ' + lab + ' long', ovid, args: [campaign, '1..300'], kwargs: long_test)
  endforeach
  # Replicas with a leader: a store whose clients must see it as one, and requests in a log.
  test('agreement', python, args: ['-B', files('agreement_test.py'), ovid],
    suite: ['sim', 'nightly'], timeout: 300)
  test('agreement long', python, args: ['-B', files('agreement_test.py'), ovid], kwargs: long_test)
  subdir('core')
endif
subdir('paxos')
subdir('three_phase_commit')
subdir('cluster')
