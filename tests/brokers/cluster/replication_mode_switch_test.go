package cluster_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/parallel"
	"holdfast/internal/platform/vfs"
	"holdfast/tests/harness/brokertest"
)

// In page-cache mode a kill loses nothing, also if the followers' disks were behind when the mode began.
func TestPageCacheMode_KillKeepsWhatWasStagedAtTheSwitch(t *testing.T) {
	for name, size := range map[string]int{"cached": 200_000, "staged": 400_000} {
		t.Run(name, func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				l := startLargeRecords(t, true)
				l.write(10)
				second := l.Client()
				l.Must(brokertest.ProduceOne(second, largeTopic, "second"))
				for _, b := range l.Brokers[1:] {
					b.Env.Disk.SetLatency(clock.Real{}, func(op vfs.Op, name string, _ int) time.Duration {
						if op == vfs.OpSync && strings.Contains(name, largeTopic) {
							return 5 * time.Second
						}
						return 0
					})
				}
				l.producer.Produce(t.Context(), &kgo.Record{Topic: largeTopic, Value: []byte(strings.Repeat("v", size))}, nil)
				<-time.After(100 * time.Millisecond)
				change := brokertest.SetConfigs("durability", "page-cache")
				_, err := kadm.NewClient(l.Client()).AlterTopicConfigs(t.Context(), change, largeTopic)
				l.Must(err)
				<-time.After(200 * time.Millisecond)
				l.Must(brokertest.ProduceOne(second, largeTopic, "after the switch"))
				parallel.Each(len(l.Brokers), len(l.Brokers), func(i int) { l.Brokers[i].Kill(1) })
				followers, errs := l.Brokers[1:], make([]error, 2)
				parallel.Each(len(followers), len(followers), func(i int) {
					followers[i].Env.Disk.SetLatency(nil, nil)
					errs[i] = followers[i].Start(t.Context())
				})
				l.Must(errors.Join(errs...))
				<-time.After(30 * time.Second)
				if _, end := brokertest.LogBounds(t, l.Client(), largeTopic); end != 4 {
					t.Errorf("the new leader's log ends at %d, but 4 records were acknowledged", end)
				}
			})
		})
	}
}
