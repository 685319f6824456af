package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"holdfast/tests/harness/rig"
)

// volumeMiB is the size of each simulated volume. It fits ten seconds of writes plus the preallocated blocks after
// them. Three such volumes are held in memory.
const volumeMiB = 3072

// cloudRows returns the benchmarks in which each broker runs on a simulated cloud volume.
func cloudRows() []row {
	rate := func(name, title string, partitions int, args []string) row {
		return row{name: name, title: title + ", " + partitionWords(partitions), partitions: partitions, args: args,
			figures: []figure{{"MB/s", "MB/s", "", nil}, {"CPU seconds per GB", "brokerCPUs/GB", "", nil}}}
	}
	latency := func(name, rate string, partitions int) row {
		r := openLoop(name, rate, nil)
		r.title, r.partitions, r.figures = r.title+", "+partitionWords(partitions), partitions, r.figures[:2]
		return r
	}
	rows := []row{
		latency("cloudlat1k", "1,000", 6),
		latency("cloudlat10k", "10,000", 100),
		rate("cloud16k1", "write throughput with producer batches of 16 KB", 1, likeJava),
		rate("cloud16k6", "write throughput with producer batches of 16 KB", 6, likeJava),
		rate("cloud16k100", "write throughput with producer batches of 16 KB", 100, likeJava),
		rate("cloud1m", "write throughput with producer batches of 1 MB", 6, []string{"prod", "-size", "1024", "-batch",
			"1000000", "-linger", "5ms"}),
	}
	for i := range rows {
		rows[i].cloud, rows[i].brokers, rows[i].systems = true, []int{3}, []string{"holdfast", "cached", "kafka", "kafkaf"}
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

func mountVolumes(n int) (all volumes, err error) {
	for range n {
		v, err := rig.MountVolume(volumeMiB, true)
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

// sizingTable formats Holdfast's results on cloud volumes as a Markdown table, with one line per workload.
func sizingTable(s section) string {
	lines := []string{"", "", "| load | three brokers on cloud volumes |", "|---|---|"}
	for _, r := range slices.DeleteFunc(cloudRows(), func(r row) bool { return s[r.name] == nil }) {
		var figures []string
		for _, l := range s[r.name].lines {
			if title, unit, ok := strings.Cut(l.label, ", "); ok {
				figures = append(figures, title+" "+l.cells[ourTitle]+" "+unit)
			} else {
				figures = append(figures, l.cells[ourTitle]+" "+title)
			}
		}
		lines = append(lines, fmt.Sprintf("| %s | %s |", r.title, strings.Join(figures, ", ")))
	}
	return strings.Join(lines, "\n") + "\n\n"
}

// writeSizing copies the cloud volume results from the file `page` into the table in the file `guide`.
func writeSizing(page, guide string) error {
	_, figures, _, err := cutPage(page, 3)
	if err != nil {
		return err
	}
	head, _, tail, err := cutPage(guide, 3)
	if err != nil {
		return err
	}
	return os.WriteFile(guide, []byte(head+sizingTable(readSection(figures))+tail), 0o644)
}
