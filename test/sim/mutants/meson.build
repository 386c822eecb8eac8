# Planted bugs. Each file describes one: <source>-<what is wrong>.txt. Only the mutated source is
# compiled again; its object replaces the library's. If a mutant keeps every promise in 2,000 seeds,
# the suite fails, because the simulator does not detect that bug.
#
# The simulator has no sockets: bugs in wire/line_splitter.hpp, wire/master_line.cpp and
# wire/foreign.cpp are found by test/wire, test/net and test/fuzz.
mutated_sources = {
  'link': files('../../../src/core/link/link.cpp'),
  'assembly': files('../../../src/core/link/assembly.cpp'),
  'handshake': files('../../../src/core/link/handshake.cpp'),
  'manager': files('../../../src/core/link/link_manager.cpp'),
  'fan_out': files('../../../src/core/link/fan_out.cpp'),
  'outbox': files('../../../src/core/link/outbox.cpp'),
  'session': files('../../../src/core/link/session.cpp'),
  'node': files('../../../src/core/node/node.cpp'),
  'held': files('../../../src/core/node/held_effects.cpp'),
  'effects': files('../../../src/core/node/turn_effects.cpp'),
  'routes': files('../../../src/core/node/routes.cpp'),
  'seat': files('../../../src/core/node/seat.cpp'),
  'prefix': files('../../../src/core/node/address_prefix.cpp'),
  'body': files('../../../src/core/wire/body.cpp'),
  'envelope': files('../../../src/core/wire/envelope.cpp'),
  'hello': files('../../../src/core/wire/hello.cpp'),
  'log': files('../../../src/labs/chatroom/chat_log.cpp'),
  'detector': files('../../../src/core/link/detector.cpp'),
  'history': files('../../../src/core/link/path_history.cpp'),
  'window': files('../../../src/core/link/window.cpp'),
  'commit': files('../../../src/core/store/group_commit.cpp'),
  'store_log': files('../../../src/core/store/log.cpp'),
  'live_values': files('../../../src/core/store/live_values.cpp'),
  'reading': files('../../../src/core/store/reading.cpp'),
  'chatroom': files('../../../src/labs/chatroom/chatroom.cpp'),
}
mutants = [
  'link-ack_on_send',
  'link-answers_late',
  'link-anything_heard',
  'link-drop_at_bound',
  'link-forget_to_resend',
  'link-full_counts_as_sent',
  'link-gap_delivered',
  'link-gap_waits',
  'link-kernel_accepts_alive',
  'link-ledger_forgets',
  'link-new_incarnation_ignored',
  'link-new_incarnation_in_old_session',
  'link-no_backpressure',
  'link-no_dedupe',
  'link-old_epoch',
  'link-ping_jumps_ahead',
  'link-refused_ignored',
  'link-silence_ignored',
  'link-skip_first_on_resend',
  'link-unreachable_given_up',
  'link-up_too_late',
  'handshake-epoch_kept',
  'handshake-no_echo',
  'manager-held_into_the_next_session',
  'manager-held_not_in_the_ledger',
  'manager-incarnation_fixed',
  'manager-own_lateness_blamed',
  'manager-timers_when_idle',
  'fan_out-end_without_seal',
  'detector-half_the_limit',
  'assembly-end_lost',
  'assembly-piece_delivered',
  'outbox-piece_lost',
  'outbox-piece_twice',
  'outbox-reorder',
  'body-empty_skipped',
  'body-long_cut',
  'envelope-high_numbers_lost',
  'hello-nameless_refused',
  'hello-one_node_more',
  'node-local_in_the_same_turn',
  'node-up_to_the_first_agent_only',
  'effects-checkpoint_appends',
  'effects-durable_when_asked',
  'effects-ends_before_the_sync',
  'effects-leaves_too_early',
  'effects-one_more_message',
  'effects-replies_not_held',
  'effects-steps_after_crash',
  'effects-sync_forgotten',
  'effects-sync_skipped',
  'held-first_value_only',
  'held-newest_first',
  'routes-local_newest_first',
  'routes-local_waits',
  'routes-one_is_everybody',
  'routes-records_not_held',
  'prefix-exchanged',
  'seat-cancel_ignored',
  'seat-effects_after_crash',
  'seat-step_after_crash',
  'seat-timer_early',
  'seat-timer_late',
  'session-ack_plus_one',
  'chatroom-dead_shown',
  'chatroom-own_left_out',
  'chatroom-two_answers',
  'log-byte_lost_between_chunks',
]

# Bugs that only some grids show: agents that store values on bad disks, a quiet minute, slow or far
# paths (hunt.cpp).
special_mutants = {
  'commit-reports_what_waits': ['2000', 'disk'],
  'store_log-name_not_synced': ['2000', 'disk'],
  'store_log-removed_too_early': ['2000', 'disk'],
  'store_log-sync_skipped': ['2000', 'disk'],
  'live_values-checkpoint_forgets': ['2000', 'disk'],
  'live_values-checkpoint_keeps_all': ['2000', 'disk'],
  'live_values-stops_one_short': ['2000', 'disk'],
  'reading-damage_taken_for_a_tail': ['2000', 'disk'],
  'reading-torn_tail_accepted': ['5000', 'disk'],
  'history-limit_stays': ['2000', 'quiet'],
  'window-never_grows': ['100', 'rate_kbit=10000,delay_ms=150'],
  'window-pings_behind_data': ['100', 'rate_kbit=256,delay_ms=50'],
  'window-never_shrinks': ['100', 'rate_kbit=256,delay_ms=50'],
}

hunt = static_library('hunt', 'hunt.cpp',
  dependencies: [sim_dep, dependency('threads')])
# All in one library, so that they share a precompiled header; it is never linked as a whole.
mutated = {}
mutated_files = []
foreach mutant : mutants + special_mutants.keys() + ['link-none']
  file = custom_target(mutant + '.cpp',
    input: [mutant + '.txt', mutated_sources[mutant.split('-')[0]]], output: mutant + '.cpp',
    depend_files: 'generate.py',
    command: [python, '-B', files('generate.py'), '@INPUT@', '@OUTPUT@'])
  mutated += {mutant: file}
  mutated_files += file
endforeach
mutated_objects = static_library('mutated_objects', mutated_files,
  cpp_args: '-w', cpp_pch: 'precompiled/headers.hpp',
  override_options: ['optimization=1', 'debug=false', 'werror=false', 'unity=off'],
  build_by_default: false, dependencies: sim_dep)
foreach mutant, source : mutated
  program = executable('mutant_' + mutant.underscorify(),
    objects: mutated_objects.extract_objects(source), link_language: 'cpp',
    link_args: test_linker, link_with: hunt, dependencies: [sim_dep, dependency('threads')])
  if mutant == 'link-none'
    # The mutant of this program has no bug, so the hunt must find none.
    test('mutant none is not caught', program, args: '100', suite: 'sim', should_fail: true)
    foreach bug, grids : special_mutants
      test('mutant none is not caught where ' + bug + ' is', program, args: ['20', grids[1]],
        suite: 'sim', should_fail: true)
    endforeach
  elif mutant in special_mutants
    test('mutant ' + mutant, program, args: special_mutants[mutant], suite: 'sim', timeout: 300)
  else
    test('mutant ' + mutant, program, args: '2000', suite: 'sim', timeout: 300)
  endif
endforeach
