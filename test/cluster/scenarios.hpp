#pragma once

// Scripted runs, by name. Each throws if its rule is broken. At first the leader of "x" is on box
// a.

#include "change_scenarios.hpp"
#include "replication_scenarios.hpp"
#include "resharding_scenarios.hpp"

namespace ovid::test::scenarios {

inline const std::map<std::string, void (*)()> kAll{
    {"founding_needs_every_box", founding_needs_every_box},
    {"an_edited_file_opens_no_empty_agent", an_edited_file_opens_no_empty_agent},
    {"a_lost_majority_stops_until_a_restore", a_lost_majority_stops_until_a_restore},
    {"the_first_write_is_reported_at_once", the_first_write_is_reported_at_once},
    {"every_disk_can_be_replaced_in_turn", every_disk_can_be_replaced_in_turn},
    {"an_older_copy_of_a_disk_is_refused", an_older_copy_of_a_disk_is_refused},
    {"restarts_do_not_outgrow_the_evidence_of_a_copy",
     restarts_do_not_outgrow_the_evidence_of_a_copy},
    {"restarts_without_a_witness_are_no_rollback", restarts_without_a_witness_are_no_rollback},
    {"a_clone_is_refused_by_a_box_that_never_met_its_twin",
     a_clone_is_refused_by_a_box_that_never_met_its_twin},
    {"an_idle_grid_writes_nothing", an_idle_grid_writes_nothing},
    {"a_write_needs_one_sync_on_a_majority", a_write_needs_one_sync_on_a_majority},
    {"a_hung_disk_neither_stops_the_group_nor_fills_memory",
     a_hung_disk_neither_stops_the_group_nor_fills_memory},
    {"slow_votes_cause_no_flood_of_retransmissions", slow_votes_cause_no_flood_of_retransmissions},
    {"snapshots_bound_the_log_and_restart_nobody", snapshots_bound_the_log_and_restart_nobody},
    {"a_crash_during_a_snapshot_loses_nothing", a_crash_during_a_snapshot_loses_nothing},
    {"a_failover_keeps_volatile_state_timers_and_calls",
     a_failover_keeps_volatile_state_timers_and_calls},
    {"an_agent_without_volatile_state_is_not_restarted",
     an_agent_without_volatile_state_is_not_restarted},
    {"a_failed_step_is_discarded_by_a_restart", a_failed_step_is_discarded_by_a_restart},
    {"a_failing_start_stops_only_that_agent", a_failing_start_stops_only_that_agent},
    {"an_overflow_ends_the_channel", an_overflow_ends_the_channel},
    {"a_late_reply_reaches_no_other_caller", a_late_reply_reaches_no_other_caller},
    {"running_out_of_ports_is_a_passing_error", running_out_of_ports_is_a_passing_error},
    {"nondeterminism_is_named_and_contained", nondeterminism_is_named_and_contained},
    {"reads_need_a_majority_but_no_disk", reads_need_a_majority_but_no_disk},
    {"calls_survive_the_restart_of_an_agent_without_a_log",
     calls_survive_the_restart_of_an_agent_without_a_log},
    {"a_candidate_that_catches_up_campaigns_again", a_candidate_that_catches_up_campaigns_again},
    {"calls_wait_for_the_routes_of_a_restarted_agent",
     calls_wait_for_the_routes_of_a_restarted_agent},
    {"a_long_pipeline_times_out_only_once", a_long_pipeline_times_out_only_once},
    {"a_newcomer_votes_only_with_durable_data", a_newcomer_votes_only_with_durable_data},
    {"harmful_changes_are_refused", harmful_changes_are_refused},
    {"a_dead_box_is_replaced_and_leaders_spread", a_dead_box_is_replaced_and_leaders_spread},
    {"agents_lost_during_a_change_can_be_restored", agents_lost_during_a_change_can_be_restored},
    {"a_box_without_a_new_type_delays_only_the_change",
     a_box_without_a_new_type_delays_only_the_change},
    {"a_late_founder_replays_the_whole_log", a_late_founder_replays_the_whole_log},
    {"a_timer_changes_no_key_that_has_been_copied", a_timer_changes_no_key_that_has_been_copied},
    {"a_retired_shard_delivers_its_messages", a_retired_shard_delivers_its_messages},
    {"an_abort_keeps_the_messages_of_an_emptied_shard",
     an_abort_keeps_the_messages_of_an_emptied_shard},
    {"a_removed_agent_delivers_its_messages", a_removed_agent_delivers_its_messages},
    {"a_split_keeps_the_order_of_a_keys_messages", a_split_keeps_the_order_of_a_keys_messages},
    {"a_port_moves_with_its_key", a_port_moves_with_its_key},
    {"a_restore_keeps_the_ports_of_open_calls", a_restore_keeps_the_ports_of_open_calls},
    {"a_large_slot_moves_in_pieces_across_a_failover",
     a_large_slot_moves_in_pieces_across_a_failover},
    {"a_cut_link_does_not_stop_a_move", a_cut_link_does_not_stop_a_move},
    {"large_effects_are_spread_over_batches", large_effects_are_spread_over_batches},
    {"a_resharding_leaves_other_groups_alone", a_resharding_leaves_other_groups_alone},
    {"a_far_box_is_served_during_a_resharding", a_far_box_is_served_during_a_resharding},
    {"a_failing_move_is_reported", a_failing_move_is_reported},
    {"routes_can_be_removed_and_added", routes_can_be_removed_and_added},
};

}  // namespace ovid::test::scenarios
