package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"holdfast/tests/harness/rig"
)

// longestLoad returns how long a load on simulated volumes may write.
func longestLoad(o options) time.Duration { return max(o.lead+o.last, o.dur, warmStep) }

// volumeMiB returns the size of each simulated volume, which is held in memory. It fits the brokers' own files and
// one round of small batches. With large batches, retention deletes records before the volume fills.
func volumeMiB(o options) int { return max(2560, 1024+96*int(longestLoad(o).Seconds())) }

var throughputPlot = &plot{file: "throughput.svg", title: "Batches of 1 MB on simulated cloud volumes", unit: "MB/s", key: "MB/s"}

// cloudRows returns the benchmarks in which each broker runs on a simulated cloud volume.
func cloudRows() []row {
	rate := func(name, title string, partitions int, args []string) row {
		return row{name: name, title: title + ", " + partitionWords(partitions), partitions: partitions, args: args,
			lasting: true, figures: []figure{
				{rateLabel, "MB/s", "", floors{3: {least("kafka", 1)}}}, {cpuLabel, "brokerCPUs/GB", "", nil},
				{memoryLabel, "brokerRSS", "", nil}, {compilerLabel, compilerKey, "", nil},
			}}
	}
	latency := func(name, rate string, partitions int) row {
		r := openLoop(name, rate, nil)
		r.title, r.partitions, r.figures = r.title+", "+partitionWords(partitions), partitions, r.figures[:3]
		return r
	}
	large := rate("cloud1m", "writes in batches of 1 MB", 6, strings.Fields("prod -size 1024 -batch 1000000 -linger 5ms"))
	large.plot = throughputPlot
	likeJavaWith := func(name, title string, args ...string) row {
		return rate(name, "writes in batches of 16 KB "+title, 6, slices.Concat(likeJava, args))
	}
	lz4 := likeJavaWith("cloudlz4", "with lz4", "-codec", "lz4")
	lz4.figures[1].floors = floors{3: {most("kafka", 0.75)}}
	topicZstd := likeJavaWith("cloudtopiczstd", "that the broker compresses with zstd")
	topicZstd.topicCodec, topicZstd.figures[1].floors = "zstd", floors{3: {most("kafka", 1)}}
	groups := likeJavaWith("cloudtls3", "with TLS and three consumer groups", "-groups", "3")
	groups.tls, groups.figures = true, append(groups.figures, figure{readLabel, "read", "", floors{3: {least("kafka", 1)}}})
	rows := []row{
		large,
		rate("cloud16k100", "writes in batches of 16 KB", 100, likeJava),
		rate("cloud16k6", "writes in batches of 16 KB", 6, likeJava),
		rate("cloud16k1", "writes in batches of 16 KB", 1, likeJava),
		lz4, likeJavaWith("cloudzstd", "with zstd", "-codec", "zstd"), topicZstd, groups,
		latency("cloudlat1k", "1,000", 6),
		latency("cloudlat10k", "10,000", 100),
	}
	for i := range rows {
		rows[i].cloud, rows[i].brokers = true, []int{3}
		rows[i].systems = []string{"holdfast", "trusted", "cached", "kafka", "kafkaf", "kafkatls"}
	}
	young := latency("cloudyoung", "10,000", 100)
	young.title += ", on a newly started cluster"
	young.cloud, young.young, young.brokers, young.systems = true, true, []int{3}, []string{"holdfast", "cached"}
	young.figures = []figure{{"produce p99", "produce.p99", "ms", floors{3: {most("", 100)}}},
		{"p99 write latency in the slowest second of the run", "worst", "ms", nil}}
	return append(rows, young)
}

// volumes holds one simulated volume per broker, or is empty. All systems under test share the volumes, because
// only one system runs at a time.
type volumes []*rig.Volume

func mountVolumes(n, mib int) (all volumes, err error) {
	for range n {
		v, err := rig.MountVolume(mib, true)
		if err != nil {
			all.remove()
			return nil, err
		}
		all = append(all, v)
	}
	return all, nil
}

// limit slows the volumes to the speed of a cloud volume. It first flushes the dirty pages that the previous system
// has left.
func (all volumes) limit() (err error) {
	for _, v := range all {
		err = errors.Join(err, v.Sync(), v.Set(rig.CloudVolume))
	}
	return err
}

// release removes the volumes' speed limits, for the time between measurements.
func (all volumes) release() (err error) {
	for _, v := range all {
		err = errors.Join(err, v.Set(rig.Speed{}))
	}
	return err
}

func (all volumes) remove() {
	for _, v := range all {
		if err := v.Remove(); err != nil {
			fmt.Fprintln(os.Stderr, "bench: remove a volume:", err)
		}
	}
}
