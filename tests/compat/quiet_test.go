//go:build rig

package compat_test

import (
	"testing"

	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/quiet"
	"holdfast/tests/harness/rig"
)

// watchCluster checks that a cluster stays quiet. It returns nil if the brokers are not Holdfast's.
func watchCluster(t *testing.T, stand *cluster.Cluster, allowed ...quiet.Allowance) *quiet.Watcher {
	return broker{places: placesOf(stand)}.watch(t, allowed...)
}

func placesOf(stand *cluster.Cluster) (places []rig.Place) {
	for _, n := range stand.Nodes {
		places = append(places, n.Place)
	}
	return places
}

// watch checks that the brokers stay quiet. It returns nil if they are not Holdfast's, or were not started by the test.
func (b broker) watch(t *testing.T, allowed ...quiet.Allowance) *quiet.Watcher {
	if _, isHoldfast := rig.DefaultTarget(t).(rig.Holdfast); !isHoldfast || len(b.places) == 0 {
		return nil
	}
	return quiet.Watch(t, b.places, allowed...)
}

// withoutIdempotence is true of Kafka Connect, librdkafka and most Python clients.
var withoutIdempotence = quiet.Allowance{Source: quiet.Doctor, Codes: []string{"no-idempotence"},
	Reason: "the application's producers have no idempotence by default"}

// withoutLeaving is true after a restart of an application that was killed or, like Kafka Streams, does not leave its group.
var withoutLeaving = quiet.Allowance{Source: quiet.Groups, Codes: []string{"rebalance held up"}, Matching: "has not rejoined",
	Reason: "the test restarts the application, and its group waits for the session of the old process to end"}
