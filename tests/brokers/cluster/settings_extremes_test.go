package cluster_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/config"
	"holdfast/tests/harness/brokertest"
)

// extremes returns KEY, VALUE pairs that give each numeric broker setting the first of `numbers` that is valid
// together with the settings chosen before. It skips settings whose names contain one of the strings in `skipped`.
func extremes(numbers []string, skipped ...string) (lines []string) {
	var file []config.Setting
	for _, k := range config.BrokerKeys() {
		isNumber := slices.Contains([]config.Type{config.Int, config.Short, config.Long, config.Double}, k.Type)
		if !isNumber || slices.ContainsFunc(skipped, func(text string) bool { return strings.Contains(k.Name, text) }) {
			continue
		}
		for _, n := range numbers {
			more := append(slices.Clone(file), brokertest.Setting(k.Name, n))
			if _, _, err := config.Load(config.Sources{Flags: more}); err == nil {
				file, lines = more, append(lines, k.Name, n)
				break
			}
		}
	}
	return lines
}

// No valid numeric setting may stop writes, reads or offset commits, except the settings whose purpose is to reject
// them.
func TestExtremes_ABrokerServesWithTheSmallestAndTheLargestNumbers(t *testing.T) {
	always := []string{"node.id", "broker.id",
		"replication.factor", "min.insync.replicas", // these set how many brokers must be up
		"broker.session.timeout.ms", "broker.heartbeat.interval.ms"} // these set how long a dead broker is waited for
	forbidding := []string{"max.connections", "message.max.bytes", "message.timestamp.", "offsets.commit.timeout.ms"}
	for name, lines := range map[string][]string{
		"smallest":   extremes([]string{"-1", "0", "1", "4", "100", "1024", "1048576"}, slices.Concat(always, forbidding)...),
		"negative":   extremes([]string{"-9223372036854775808", "-2147483648", "-32768"}, slices.Concat(always, forbidding)...),
		"one":        extremes([]string{"1"}, slices.Concat(always, forbidding)...),
		"sessions":   {"broker.session.timeout.ms", "1", "broker.heartbeat.interval.ms", "1"},
		"heartbeats": {"broker.heartbeat.interval.ms", "2147483647"},
		"largest":    extremes([]string{"9223372036854775807", "2147483647", "86400000", "3600000"}, always...),
	} {
		t.Run(name, func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				f := brokertest.Start(t, brokertest.Options{Brokers: 3, Seed: 3003, Settings: append(lines, "offsets.topic.num.partitions",
					"1")})
				c := f.Client()
				defer time.AfterFunc(20*time.Second, c.Close).Stop() // a stuck write would otherwise wait forever
				keep := map[string]*string{"retention.ms": new("-1"), "retention.bytes": new("-1")}
				if _, err := kadm.NewClient(c).CreateTopic(t.Context(), 1, 3, keep, "t"); err != nil {
					t.Fatal(err)
				}
				serves := func(from, to int) {
					t.Helper()
					f.Produce(c, "t", 0, from, to)
					brokertest.WantValues(t, f.ReadAll("t", 0, to), brokertest.Numbers(0, to))
					var offsets kadm.Offsets
					offsets.AddOffset("t", 0, int64(to), -1)
					ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
					defer cancel()
					if err := kadm.NewClient(c).CommitAllOffsets(ctx, "g", offsets); err != nil {
						t.Fatal(err)
					}
				}
				serves(0, 20)
				f.AwaitISR(c, "t", 0, 3)
				f.Leader(c, "t", 0).Kill(1)
				serves(20, 40)
			})
		})
	}
}

func TestExtremes_HealthSaysThatTheDefaultCopiesLeaveNoRoomForGroups(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 1, Seed: 3004, AdminListeners: true,
			Settings: []string{"default.replication.factor", "3"}})
		if _, body := f.Brokers[0].Get("/v1/status"); !strings.Contains(body, "no consumer group can work") {
			t.Error(body)
		}
	})
}
