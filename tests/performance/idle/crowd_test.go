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
	settles = 8 * time.Second
	watched = 12 * time.Second
)

// BenchmarkThirtyBrokersAtRest has a topic of 90 partitions that nobody uses. The machine's figure includes what the kernel does
// for their connections, and needs a quiet machine.
func BenchmarkThirtyBrokersAtRest(b *testing.B) {
	own, err := rig.Build("./cmd/holdfast", "")
	if err != nil {
		b.Fatal(err)
	}
	builds := map[string]string{"this": own}
	if *beside != "" {
		builds["beside"] = *beside
	}
	brokers, machine := map[string][]float64{}, map[string][]float64{}
	for range turns {
		for _, name := range slices.Sorted(maps.Keys(builds)) {
			ofBrokers, ofMachine := coresAtRest(b, builds[name])
			brokers[name], machine[name] = append(brokers[name], ofBrokers), append(machine[name], ofMachine)
		}
	}
	for name := range builds {
		b.Logf("%s: cores of the brokers %.3f, of the machine %.3f", name, brokers[name], machine[name])
		b.ReportMetric(slices.Sorted(slices.Values(brokers[name]))[turns/2], "cores-"+name)
	}
}

func coresAtRest(b *testing.B, binary string) (ofBrokers, ofMachine float64) {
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
	err = rig.CreateTopic(ctx, kadm.NewClient(cl), rig.Topic{Name: "unused", Partitions: 3 * crowd, Replicas: 3})
	cl.Close()
	if err != nil {
		b.Fatal(err)
	}
	<-time.After(settles)
	began := time.Now()
	brokersBefore, machineBefore := secondsUsed(b, procs)
	<-time.After(watched)
	brokersAfter, machineAfter := secondsUsed(b, procs)
	passed := time.Since(began).Seconds()
	return (brokersAfter - brokersBefore) / passed, (machineAfter - machineBefore) / passed
}

// secondsUsed are processor seconds so far.
func secondsUsed(b *testing.B, procs []*rig.Process) (byBrokers, byMachine float64) {
	fs, err := procfs.NewDefaultFS()
	if err != nil {
		b.Fatal(err)
	}
	for _, p := range procs {
		proc, err := fs.Proc(p.PID())
		if err != nil {
			b.Fatalf("a broker has ended: %v\n%s", err, p.Tail(2000))
		}
		stat, err := proc.Stat()
		if err != nil {
			b.Fatal(err)
		}
		byBrokers += stat.CPUTime()
	}
	all, err := fs.Stat()
	if err != nil {
		b.Fatal(err)
	}
	t := all.CPUTotal
	return byBrokers, t.User + t.Nice + t.System + t.IRQ + t.SoftIRQ
}
