package diag

import "slices"

// This file lists the codes of the warnings about a cluster or a change. docs/monitoring.md explains each.

// lossCodes are the warnings about records that a change deletes.
var lossCodes = []string{
	"cleanup_policy_compact", "cleanup_policy_delete", "retention_lowered", "tiered_storage_deleted", "topic_deleted",
	"unclean_election_of_offline",
}

// clientCodes are the warnings about clients that would stop working or lose records because of a change.
var clientCodes = []string{
	"batches_uncompressed", "deleted_topic_in_use", "keyless_records_refused", "max_message_bytes_lowered", "revoked_access_in_use",
	"special_topic", "streams_input_grows", "timestamps_change", "timestamps_refused", "unread_records_deleted", "writes_refused",
}

// alwaysShown are warnings that a configuration cannot turn off. The same is true of lossCodes.
var alwaysShown = []string{
	// These report lost records.
	"partitions_lost", "unread_records_deleted",
	// These report a fact that could not be read.
	"acls_unknown", "balance_unknown", "config_unreadable", "cordon_unknown", "disk_unchecked", "journal_unreadable",
	"moves_unknown", "rack_unknown", "sizes_unknown", "unread", "values_unknown",
	// These report the health of the cluster, which decides exit codes.
	"at_min_isr", "broker_down", "leader_not_preferred", "log_dir_failed", "offline", "under_min_isr", "under_replicated",
	// These report that the plan does less than the files declare, or that it cannot be applied.
	"awaits_sync", "drain_incomplete", "partial_plan", "rack_without_site", "what_if",
}

// topicCodes can be turned off for all topics, or for some.
var topicCodes = []string{
	"batches_uncompressed", "config_blocks_upgrade", "config_key_unknown", "config_without_effect", "consent_unused",
	"copy_too_slow", "deleted_topic_in_use", "disk_headroom", "few_replicas", "grant_without_topic", "grown_topic_in_use",
	"growth_factor", "keyless_records_refused", "keys_remapped", "leader_lags", "leaders_no_replica",
	"max_message_bytes_lowered", "may_not_complete", "min_isr_equals_rf", "min_isr_held", "min_isr_lowered", "mirror_changed",
	"new_partitions", "no_leader", "rack_diversity_lowered", "rack_down", "rack_without_brokers", "redundancy_lowered",
	"revoked_access_in_use", "rf_below_min_isr", "segment_below_batch", "single_partition", "special_topic",
	"streams_input_grows", "timestamps_change", "timestamps_refused", "unclean_leader_election", "writes_refused",
}

// clusterCodes are not about one topic, so they can only be turned off as a whole.
var clusterCodes = []string{
	"access_remains", "balance_limited", "balance_out_of_reach", "balance_paused", "broker_cordoned", "broker_empty",
	"broker_failure", "broker_load", "broker_not_registered", "broker_unregistered", "bytes_uneven", "deny_removed",
	"disk_will_fill", "first_acl", "grant_denied", "leaders_away", "leaders_stay", "log_dir_nearly_full", "log_dir_not_found",
	"log_dirs_fixed", "log_dirs_may_share", "log_dirs_uneven", "no_room", "pin_outside_scope", "policy_unused",
	"principal_misspelt", "rack_differs", "rack_failure", "reader_without_group", "site_failure", "site_without_brokers",
	"small_rack", "small_site", "throttles_present",
	"default_hidden", "password_stays", "principal_keeps_access", "quota_hidden", "quota_without_user",
}

// WarningCodes returns the codes of all warnings about a cluster or a change, sorted.
func WarningCodes() []string {
	return slices.Sorted(slices.Values(slices.Concat(lossCodes, alwaysShown, topicCodes, clusterCodes)))
}

// IsLoss reports whether a warning says which records a change deletes.
func IsLoss(code string) bool { return slices.Contains(lossCodes, code) }

// AffectsClients reports whether a warning names clients that would stop working or lose records because of a
// change.
func AffectsClients(code string) bool { return slices.Contains(clientCodes, code) }

// CanIgnore reports whether a configuration can turn a warning off.
func CanIgnore(code string) bool {
	return CanIgnoreByTopic(code) || slices.Contains(clusterCodes, code)
}

// CanIgnoreByTopic reports whether a configuration can turn a warning off for some topics only.
func CanIgnoreByTopic(code string) bool { return slices.Contains(topicCodes, code) }
