package main

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
)

func TestHeadlines_NeedEncryptionAndLongRounds(t *testing.T) {
	for conditions, want := range map[string]bool{
		encryptedWords + "; 3 rounds of 30 s.": true,
		encryptedWords + "; 3 rounds of 29 s.": false,
		encryptedWords + "; 3 rounds.":         false,
		"unencrypted; 3 rounds of 30 s.":       false,
	} {
		rate := line{rateLabel, map[string]string{ourTitle: "12 (11–15)", kafkaTitle: "10"}}
		text := readmeTable(section{"cloud1m": {conditions: conditions, lines: []line{rate}}})
		if strings.Contains(text, "| 12 | 10 |") != want {
			t.Errorf("%s\n%s", conditions, text)
		}
	}
}

func TestConditions_CountTheRoundsOfAnInterruptedRun(t *testing.T) {
	r := measured(t, 3, 7, "cloud1m")
	r.o.blocks = 5
	r.add(2, r.rows[0], &system{name: "holdfast"}, measurement{})
	if got := r.rounds(r.rows[0]); got != "2 to 3 rounds of 30 s" {
		t.Error(got)
	}
}

func TestInSync_NeedsEveryBrokerAndReplica(t *testing.T) {
	for _, c := range []struct {
		brokers, isr int
		want         bool
	}{{3, 3, true}, {2, 3, false}, {3, 2, false}} {
		p := kadm.PartitionDetail{Replicas: make([]int32, 3), ISR: make([]int32, c.isr)}
		m := kadm.Metadata{Brokers: make(kadm.BrokerDetails, c.brokers),
			Topics: kadm.TopicDetails{"t": {Partitions: kadm.PartitionDetails{0: p}}}}
		if err := inSync(m, 3); (err == nil) != c.want {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestConditions_AreShortenedOnlyIfTheRoundsAloneDiffer(t *testing.T) {
	const above = "one disk; 3 rounds of 2.5 s. Kafka had levelled off."
	for conditions, want := range map[string]string{
		"one disk; 2 to 3 rounds of 30 s. Kafka had levelled off.": "as above, but 2 to 3 rounds of 30 s.",
		"one disk; 3 rounds. Kafka had levelled off.":              "as above, but 3 rounds.",
		"a cloud volume; 3 rounds. Kafka had levelled off.":        "a cloud volume; 3 rounds. Kafka had levelled off.",
	} {
		if got := shortenConditions(above, conditions); got != want || expandConditions(above, got) != conditions {
			t.Errorf("%q is shortened to %q, and read as %q; want %q", conditions, got, expandConditions(above, got), want)
		}
	}
}
