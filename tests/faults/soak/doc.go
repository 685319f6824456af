// Package soak runs three brokers and a standby under a light load with kills, for two hours in a full run and two minutes otherwise:
//
//	HOLDFAST_RIG_FULL=1 go test -count 1 -tags rig -timeout 150m -v ./tests/faults/soak
//
// Clients use TLS, a login and ACLs. The load has plain and transactional writes, compaction, retention, both kinds of consumer
// groups, a queue, schemas and backups. HOLDFAST_RIG_ROUNDS sets the number of kills; a full run has one every two minutes.
//
// The rig fails if a record is lost, if Prometheus fires one of the shipped alerts without a cause, or if memory, goroutines or
// files creep. Broker 1 and the standby are never killed, because a restart would hide a leak. Prometheus comes from conda-forge.
//
// A short run only tries the rig: most alerts need more than two minutes to fire, and the brokers are still warming up.
package soak
