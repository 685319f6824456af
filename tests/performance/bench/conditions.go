package main

import (
	"fmt"
	"strings"
)

// The page's section "Method" states what all results have in common. A paragraph above each table has what depends on the
// run, and later runs read it again.
const (
	conditionsPrefix = "Conditions: "
	cloudWords       = "a simulated cloud volume for each broker"
	notLevelledWords = "Kafka had not levelled off"
)

// conditions describes the disk and the rounds with which this run has measured a benchmark.
func (r *report) conditions(row row) string {
	disk := fmt.Sprintf("one disk with ext4 on a loop device, which writes %s MB/s", plain(r.f.diskLimit))
	if row.cloud {
		disk = cloudWords
	}
	return disk + "; " + r.rounds(row) + "." + r.f.warmed
}

// rounds says how often the published systems were measured. An interrupted run has unequal counts. The run's command,
// which the page shows too, has their length.
func (r *report) rounds(row row) string {
	least, most := r.o.blocks, 0
	for _, blocks := range r.got[row.name] {
		if n := len(blocks); n > 1 {
			least, most = min(least, n), max(most, n)
		}
	}
	if most > least {
		return fmt.Sprintf("%d to %d rounds", least, most)
	}
	return fmt.Sprintf("%d rounds", least)
}

// disks returns the kind of disk on which the result was measured.
func (e *entry) disks() string {
	if strings.Contains(e.conditions, cloudWords) {
		return "cloud"
	}
	return "local"
}
