package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"holdfast/tests/harness/rig"
)

// promise is a row of docs/reference/proof.md. Its claim says only what the tests of its parts check.
type promise struct {
	name, claim string
	parts       []part
	alone       bool // The claim has time limits, so nothing else may run beside its tests.
	minutes     int  // About how long the tests take on two cores.
}

// part is one call of go test, with the full pass criteria.
type part struct {
	suite, tests string
	// rounds is the value of HOLDFAST_RIG_ROUNDS. Each result must report at least as many.
	rounds int
	// cases is the number of results that the tests must report, if it is more than one.
	cases int
	env   []string
	show  func([]rig.Result) string
}

// id describes what the part runs.
func (p part) id() string {
	return strings.TrimSpace(fmt.Sprintf("%s: %s, rounds=%d cases=%d %s",
		p.suite, p.tests, p.rounds, cmp.Or(p.cases, 1), strings.Join(p.env, " ")))
}

// gaps lists what a run has left out of the part.
func (p part) gaps(r *run) (list []string) {
	for _, test := range r.skipped {
		list = append(list, test+" was skipped")
	}
	for _, test := range strings.Fields(p.tests) {
		if !slices.Contains(r.passed, test) {
			list = append(list, test+" did not run")
		}
	}
	if want := cmp.Or(p.cases, 1); len(r.results) < want {
		list = append(list, fmt.Sprintf("%s reported %d of %d results", p.tests, len(r.results), want))
	}
	for _, result := range r.results {
		if result.Rounds < p.rounds {
			list = append(list, fmt.Sprintf("%s made %d of %d rounds", result.Test, result.Rounds, p.rounds))
		}
	}
	return list
}

// promises lists the rows in the order of the page.
var promises = []promise{
	{
		name: "kills", minutes: 3,
		claim: "While each broker in turn gets `kill -9`, no write of the Java client or librdkafka fails, is lost or is stored twice.",
		parts: []part{
			{suite: "production", tests: "TestProducersOutliveLeaders", rounds: 6,
				show: sums("with Java and librdkafka, " + lostWrites + " in {rounds} kills")},
		},
	},
	{
		name: "kafka-comparison", minutes: 8,
		claim: "When all three brokers lose power, Holdfast loses no acknowledged write. Apache Kafka gets the same producers and " +
			"power cuts. One of the five producers uses `acks=1`, which only Holdfast treats as `acks=all`.",
		parts: []part{
			{suite: "powercut", tests: "TestPowerCutOfThreeNothingIsLost", rounds: 4,
				show: sums("Holdfast: " + lostWrites + " in {rounds} power cuts")},
			{suite: "powercut", tests: "TestPowerCutOfThreeOfApacheKafka", rounds: 4,
				show: sums("Kafka's defaults: {lost} of {acknowledged} in {rounds}")},
			{suite: "powercut", tests: "TestPowerCutOfThreeOfKafkaWithFsync", rounds: 4,
				show: sums("Kafka with fsync: {lost} of {acknowledged} in {rounds}")},
		},
	},
	{
		name: "hanging-disk", minutes: 2, alone: true,
		claim: "When the disk of a leader or of the controller hangs, new clients can write within 10 s. If the disks of most " +
			"controller voters hang, they can write within 10 s of the disks' recovery. `cluster health` names the brokers.",
		parts: []part{{suite: "disks", tests: "TestLeadersDiskHangs TestMostVotersDisksHang", rounds: 1, cases: 5,
			show: slowest(lostWrites+" in {rounds} hangs", "new clients write after")}},
	},
	{
		name: "slow-disk", minutes: 5, alone: true,
		claim: "A broker whose disk takes 200 ms, or whose network adds 100 ms, is demoted within 15 s. The median write then takes " +
			"at most 1.5 times as long as before. The broker is in sync again within 90 s of its disk's recovery.",
		parts: []part{{suite: "disks", tests: "TestSlowBrokerIsDemoted TestDemotedBrokerRecovers", rounds: 1, cases: 7,
			show: slowest(lostWrites+" in {rounds} slowdowns", "demoted after")}},
	},
	{
		name: "failover-pause", minutes: 4, alone: true,
		claim: "For a Go producer with short timeouts, writes pause for at most 1.5 s when the leader is killed, and 3 s when it " +
			"freezes or is cut off, even if it is also the controller. The limit is 0.5 s for a killed follower, and 0.1 s for a " +
			"leader's clean stop.",
		parts: []part{{suite: "failover", tests: "TestGaps", rounds: 11, cases: 8, show: pauses}},
	},
	{
		name: "clients", minutes: 6,
		claim: "With [the guide's advice](../guide/failover.md), the Java client, librdkafka, franz-go, sarama, KafkaJS and aiokafka " +
			"carry on after a killed leader, a killed coordinator, a rolling restart and a balance. They lose and skip no record, " +
			"and their transactions copy each record once.",
		parts: []part{{suite: "pauses", tests: "TestClientsRunThroughFailovers", rounds: 1,
			env:  []string{"HOLDFAST_FAILOVER_CLIENTS=java,librdkafka-remedy,franz-go-remedy,sarama,kafkajs-remedy,aiokafka-remedy"},
			show: sums(lostWrites + " in {rounds} round of the four events")}},
	},
	{
		name: "upgrade", minutes: 3,
		claim: "During a rolling upgrade from 0.4.0 and its rollback, no write to a plain or tiered topic fails or is lost. " +
			"Committed offsets and a compacted topic stay correct.",
		parts: []part{{suite: "production", tests: "TestUpgradeInProduction", rounds: 2,
			show: sums(lostWrites + " in {rounds} restarts into the other version")}},
	},
	{
		name: "grow-and-shrink", minutes: 3,
		claim: "No write fails or is lost while three brokers grow to six and shrink to three, although the controller and the " +
			"source and target of a reassignment are killed. Each broker ends within 10 % of the mean size.",
		parts: []part{{suite: "cluster", tests: "TestGrowAndShrink", rounds: 2, show: sums(lostWrites + " in {rounds} rounds")}},
	},
	{
		name: "planted-bugs", minutes: 1,
		claim: "The check for lost and duplicated writes catches brokers with a planted bug: they acknowledge before writing, " +
			"forget their producers' sequence numbers, or never call fsync.",
		parts: []part{
			{suite: "kill9", tests: "TestKillCatchesPlantedFaults", rounds: 1, cases: 2,
				show: sums("{cases} bugs caught after {rounds} kills")},
			{suite: "powercut", tests: "TestPowerCutOfThreeCatchesPlantedFaults", rounds: 1,
				show: sums("the missing fsync caught at power cut {rounds}")},
		},
	},
}
