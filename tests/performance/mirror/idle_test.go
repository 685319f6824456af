//go:build rig

package mirror_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
)

const idleTopics, idlePartitions = 100, 100 // idlePartitions is per topic

// The benchmark compares three single brokers that run at the same time and lead the same partitions, with one
// record each. The partitions are ordinary on the first broker, mirrors on the second, and a standby's on the
// third. Each broker is also its own controller.
func BenchmarkIdleLink(b *testing.B) {
	kafka, plain := startKafka(b), sites.StartHoldfast(b, 1)
	makeIdle(b, kafka.Addr())
	makeIdle(b, plain.Addr())
	all := map[string]sites.Holdfast{"plain": plain}
	for name, command := range map[string]string{"mirror": "create", "standby": "standby"} {
		all[name] = sites.StartHoldfast(b, 1, sites.Link(linkName, kafka.Addr())...)
		if out, err := all[name].Try("mirror", command, linkName, "--topics", "idle.*", "--yes"); err != nil {
			b.Fatalf("%v\n%s", err, out)
		}
		all[name].AwaitStatus(linkName, "all is copied", func(s mirrorcall.Status) error {
			time.Sleep(2 * time.Second)
			return isCopied(s)
		})
	}
	time.Sleep(time.Minute) // Wait for the first checkpoint of the new logs, so that it is not measured.

	const seconds = 60
	before, most, began := map[string]float64{}, map[string]float64{}, time.Now()
	for second := range seconds + 1 {
		time.Sleep(time.Until(began.Add(time.Duration(second) * time.Second)))
		for name, h := range all {
			cpu, bytes := used(b, h.Processes()...)
			if most[name] = max(most[name], bytes); second == 0 {
				before[name] = cpu
			} else if second == seconds {
				b.ReportMetric((cpu-before[name])/time.Since(began).Seconds(), name+"-cores")
				b.ReportMetric(most[name]/1e6, name+"-MB")
			}
		}
	}
	b.ReportMetric(0, "ns/op")
	// Check that the links still run, because a paused link would look cheap.
	for _, name := range []string{"mirror", "standby"} {
		s, err := all[name].Status(linkName)
		must(b, err)
		must(b, isCopied(s))
		if s.Window > time.Minute {
			b.Fatalf("the standby makes no rounds: %+v", s.Controller)
		}
	}
}

func isCopied(s mirrorcall.Status) error {
	copied := 0
	for _, t := range s.Topics {
		for _, p := range t.Partitions {
			if p.State == mirrorcall.Copying && p.End == 1 {
				copied++
			}
		}
	}
	if copied < idleTopics*idlePartitions {
		return fmt.Errorf("%d partitions are copied", copied)
	}
	return nil
}

func makeIdle(b *testing.B, addr string) {
	cl, adm := newClient(b, addr, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	defer cl.Close()
	var first []*kgo.Record
	for i := range idleTopics {
		name := fmt.Sprint("idle-", i)
		must(b, rig.CreateTopic(b.Context(), adm, rig.Topic{Name: name, Partitions: idlePartitions}))
		for p := range int32(idlePartitions) {
			first = append(first, &kgo.Record{Topic: name, Partition: p, Value: []byte("one")})
		}
	}
	must(b, cl.ProduceSync(b.Context(), first...).FirstErr())
}
