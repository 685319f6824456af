package reassignment_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/sizetest"
)

// large returns a cluster of 100 loaded and 10 empty brokers. Its topics have 50 partitions, three replicas and
// very different sizes. If `racks` is true there are three racks, with all empty brokers in one.
func large(t testing.TB, partitions int, racks bool, wish meta.Record) reassignment.Input {
	const brokers, added, each = 100, 10, 50
	r := rand.New(rand.NewPCG(1, 2))
	in := reassignment.Input{Settings: defaults.Growth, Disks: map[kafka.BrokerID]*reassignment.Disk{}}
	records := []meta.Record{&meta.Cluster{ID: kafka.ClusterID{1}, FeatureLevel: meta.FeatureLevelMax}}
	for id := range kafka.BrokerID(brokers + added) {
		b := &meta.Broker{ID: id, Starts: 1}
		if racks {
			b.Rack = fmt.Sprint(min(id, brokers) % 3)
		}
		records, in.Disks[id] = append(records, b), &reassignment.Disk{Total: ample, Free: ample}
	}
	for n := range partitions / each {
		id, size := kafka.TopicID{1, byte(n), byte(n >> 8)}, mib<<r.IntN(12)
		records = append(records, &meta.TopicRecord{ID: id, Name: fmt.Sprint("topic-", n)})
		for index := range kafka.PartitionIndex(each) {
			var replicas ids
			for _, rack := range r.Perm(3) {
				replicas = append(replicas, kafka.BrokerID(rack+3*r.IntN((brokers-rack+2)/3)))
			}
			records = append(records, &meta.PartitionRecord{TopicID: id, Index: index, Replicas: replicas, ISR: replicas,
				Leader:      replicas[0],
				Directories: make([]kafka.DirectoryID, 3), MinISR: 2, LowestMinISR: 2, TargetReplicas: 3})
			hold(in.Disks, replicas, kafka.TopicIDPartition{TopicID: id, Partition: index}, size+r.Int64N(size))
		}
	}
	var err error
	if in.Image, _, err = meta.Empty().Apply(1, append(records, wish)); err != nil {
		t.Fatal(err)
	}
	return in
}

func hold(disks map[kafka.BrokerID]*reassignment.Disk, replicas ids, of kafka.TopicIDPartition, bytes int64) {
	for _, id := range replicas {
		d := disks[id]
		if len(d.Topics) == 0 || d.Topics[len(d.Topics)-1].ID != of.TopicID {
			d.Topics = append(d.Topics, reassignment.TopicSizes{ID: of.TopicID})
		}
		last := &d.Topics[len(d.Topics)-1]
		last.Partitions, last.Bytes, d.Free = append(last.Partitions, of.Partition), append(last.Bytes, bytes), d.Free-bytes
	}
}

// withTraffic gives every partition traffic, which differs up to 256-fold between topics. It also makes the disks
// unequal, and about half full.
func withTraffic(in reassignment.Input) reassignment.Input {
	r := rand.New(rand.NewPCG(3, 4))
	in.Traffic = reassignment.Traffic{}
	for t := range in.Image.EachTopic() {
		rate := int64(1000) << r.IntN(9)
		for _, p := range t.Partitions {
			in.Traffic[idOf(p)] = reassignment.Rate{In: rate + r.Int64N(rate), Out: rate * r.Int64N(4)}
		}
	}
	unit := in.Disks[0].Used() / 2
	for id, d := range in.Disks {
		total := unit * int64(3+id/3%3)
		d.Total, d.Free = total, total-d.Used()
	}
	return in
}

var largeCases = []struct {
	name  string
	racks bool
	wish  meta.Record
}{
	{"balance", false, &meta.Balancing{On: true}},
	{"balance-in-racks", true, &meta.Balancing{On: true}},
	{"drain", false, &meta.Departure{Broker: 7, Stage: meta.Draining}},
	{"drain-in-racks", true, &meta.Departure{Broker: 8, Stage: meta.Draining}},
}

// BenchmarkMake also reports CPU time, including garbage collection. The target is two seconds for 200,000
// partitions.
func BenchmarkMake(b *testing.B) {
	for _, x := range largeCases {
		for _, traffic := range []bool{false, true} {
			b.Run(fmt.Sprint(x.name, "/traffic=", traffic), func(b *testing.B) {
				in, moves := large(b, 200_000, x.racks, x.wish), 0
				if traffic {
					in = withTraffic(in)
				}
				work := sizetest.CPUTime(b, func() {
					for b.Loop() {
						plan := reassignment.Make(in)
						plan.Next()
						moves = len(plan.Moves)
					}
				})
				b.ReportMetric(work.Seconds()*1000/float64(b.N), "cpu-ms/op")
				b.ReportMetric(float64(moves), "moves")
			})
		}
	}
}

// The plan for a large cluster is balanced. In the full-size run, planning 200,000 partitions takes under two
// seconds of CPU time.
func TestMake_ALargeCluster(t *testing.T) {
	partitions := sizetest.Pick(10_000, 200_000)
	for _, x := range largeCases {
		in := large(t, partitions, x.racks, x.wish)
		plan := timedPlan(t, x.name, in)
		all := plan.Status().Brokers
		for _, b := range all {
			var mean float64
			rack := slices.DeleteFunc(slices.Clone(all), func(other reassignment.BrokerStatus) bool { return other.Rack != b.Rack })
			for _, other := range rack {
				mean += float64(other.After.Bytes) / float64(len(rack))
			}
			share, leaders := float64(b.After.Bytes)/mean, b.After.Leaders-partitions/len(all)
			if b.Stage != "staying" && b.After.Replicas > 0 || in.Image.IsBalancing() && (share < 0.9 || share > 1.1 || leaders&^1 != 0) {
				t.Errorf("%s: broker %d ends with %+v, %.2f of its share", x.name, b.ID, b.After, share)
			}
		}
	}
}

func TestMake_ALargeClusterWithTraffic(t *testing.T) {
	for _, x := range largeCases[:2] {
		s := timedPlan(t, x.name, withTraffic(large(t, sizetest.Pick(10_000, 200_000), x.racks, x.wish))).Status()
		wantEvenTraffic(t, s)
		disks := map[string][]int{}
		for _, b := range s.Brokers {
			disks[b.Rack] = append(disks[b.Rack], b.After.DiskPercent)
		}
		for _, rack := range disks {
			if slices.Max(rack)-slices.Min(rack) > 10 {
				t.Errorf("%s: the disks end at %v", x.name, rack)
			}
		}
	}
}

func timedPlan(t *testing.T, name string, in reassignment.Input) (plan *reassignment.Plan) {
	work := sizetest.CPUTime(t, func() { plan = reassignment.Make(in) })
	if t.Logf("%s: %d moves in %s", name, len(plan.Moves), work); sizetest.Full() && !sizetest.RaceSubset() && work > 2*time.Second {
		t.Errorf("%s takes %s", name, work)
	}
	return plan
}
