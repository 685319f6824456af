//go:build faults

package worlds_test

import (
	"os"
	"regexp"
	"slices"
	"testing"
)

// Each bug planted in the brokers must be found, in worlds with the features and faults that trigger it, and by the
// check that is meant for it. A world also draws other features, whose checks may notice the bug first. The search
// then continues with the next seeds.
func TestWorlds_FindPlantedFaults(t *testing.T) {
	for _, plant := range []struct{ name, with, finding string }{
		{"queue-begins-unconfirmed", "queues,late-metadata", "finishes its jobs"},
		{"added-ignored", "added-partitions", "skips no record"},
		{"any-crash-counts", "retries", "for no reason of its own"},
		{"pauses-forgotten", "retries,kill", "in its pause"},
		{"empty-answer-counts", "empty-answers", "lacks record|verify finds differences"},
		{"window-covers-all", "upheavals", "loss window.*(no stored range has it|has group)"},
		{"ranges-forgotten", "upheavals", "no stored range has it"},
		{"all-is-equal", "upheavals", "called equal differs"},
		{"half-copy-counts", "restores", "lacks record|a claim counts"},
		{"half-copy-counts", "claims", "a claim counts"},
		{"sweep-by-newest", "backups", "is missing in the store"},
		{"purge-before-expiry", "restores", "is missing in the store"},
		{"chunks-unread", "spoilt-objects", "each point that is called complete can be read|a sound point follows"},
		// If the eviction follows the check of the history, the lost chunk shows in the restore points instead.
		{"evict-unread", "unsynced-store", "whole without the newest chunks|a sound point follows"},
		{"evict-unsettled", "unsynced-store", "whole without the newest chunks|a sound point follows"},
		{"start-at-disk", "tiering", "OFFSET_OUT_OF_RANGE|lacks record|look-up"},
		{"trim-only-disk", "tiering", "has returned|after a trim below"},
		{"expire-all-evicted", "tiering", "OFFSET_OUT_OF_RANGE|lacks record"},
		{"forced-log-stays", "stale-replica", "forced"},
		{"schemas-settled-early", "schemas,backups", "a restored record: the registry denies"},
		{"commit-before-high-watermark", "schemas,isolation", "the registry denies"},
		{"ack-before-high-watermark", "isolation", "record|lost"},
		{"leaders-stay", "large-packets", "a connected majority remains"},
		{"links-hidden", "cut-link", "health says healthy|can-stop lets"},
		{"retries-unseen", "isolation", "drop records|dropped records"},
		{"no-fsync", "blackout", "data directory|record"},
	} {
		t.Run(plant.name, func(t *testing.T) {
			c := &campaign{first: 1, count: 150, repeats: 1, with: append(listOf(plant.with), string(threeBrokers)), planted: plant.name}
			wanted := regexp.MustCompile(plant.finding)
			isWanted := func(f finding) bool { return wanted.MatchString(f.text) }
			for !slices.ContainsFunc(c.findings, isWanted) {
				if c.begun == c.count || len(c.findings) >= findingsMax || t.Failed() {
					t.Fatalf("no finding in %d worlds matches %q; the other findings are %v", c.begun, plant.finding, c.findings)
				}
				c.findingsMax = len(c.findings) + 1
				c.run(t)
			}
			for _, f := range c.findings {
				t.Logf("found with seed %d: %s", f.seed, f.text)
				if err := os.RemoveAll(f.dir); err != nil {
					t.Error(err)
				}
			}
		})
	}
}
