//go:build rig

package idle_test

import (
	"context"
	"flag"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/procfs"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/rig"
)

var beside = flag.String("beside", "", "another build of Holdfast, which takes turns with this one")

const (
	crowd   = 30
	turns   = 3
	settles = 15 * time.Second
	watched = 12 * time.Second
)

// The benchmark measures the CPU use of thirty brokers with an unused topic of 3,000 partitions.
func BenchmarkThirtyBrokersAtRest(b *testing.B) {
	own, err := rig.Build("./cmd/holdfast", "")
	if err != nil {
		b.Fatal(err)
	}
	builds := map[string]string{"this": own}
	if *beside != "" {
		builds["beside"] = *beside
	}
	cores := map[string][]float64{}
	for range turns {
		for _, name := range slices.Sorted(maps.Keys(builds)) {
			cores[name] = append(cores[name], coresAtRest(b, builds[name]))
		}
	}
	for name := range builds {
		b.Logf("%s: %.3f cores", name, cores[name])
		b.ReportMetric(slices.Sorted(slices.Values(cores[name]))[turns/2], "cores-"+name)
	}
}

func coresAtRest(b *testing.B, binary string) float64 {
	places, err := rig.Cluster(b.TempDir(), crowd)
	if err != nil {
		b.Fatal(err)
	}
	var procs []*rig.Process
	for _, p := range places {
		proc, err := rig.Start(p.Server(binary))
		if err != nil {
			b.Fatal(err)
		}
		defer proc.Kill()
		procs = append(procs, proc)
	}
	for i, p := range places {
		if err := rig.WaitReady(rig.Holdfast{}, p, procs[i], 2*time.Minute); err != nil {
			b.Fatal(err)
		}
	}
	cl, err := kgo.NewClient(rig.Options(places[0].Addr)...)
	if err != nil {
		b.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	err = rig.CreateTopic(ctx, kadm.NewClient(cl), rig.Topic{Name: "unused", Partitions: 100 * crowd, Replicas: 3})
	cl.Close()
	if err != nil {
		b.Fatal(err)
	}
	<-time.After(settles)
	began := time.Now()
	before := secondsUsed(b, procs)
	<-time.After(watched)
	return (secondsUsed(b, procs) - before) / time.Since(began).Seconds()
}

// secondsUsed returns the CPU seconds that the brokers have used so far.
func secondsUsed(b *testing.B, procs []*rig.Process) (seconds float64) {
	for _, p := range procs {
		proc, err := procfs.NewProc(p.PID())
		if err != nil {
			b.Fatalf("a broker has ended: %v\n%s", err, p.Tail(2000))
		}
		stat, err := proc.Stat()
		if err != nil {
			b.Fatal(err)
		}
		seconds += stat.CPUTime()
	}
	return seconds
}
