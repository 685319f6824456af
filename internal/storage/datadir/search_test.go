package datadir

// The search fails each single write and sync in every short history of a real, stepped data directory. The directory
// may stop. But after a restart on a mended disk, it must have every record that it has acknowledged.
//
// The directory has the logs a, b and c. Two of them take the paths of 300: checkpoints, the bulk lane, the creation of
// logs, starts and stops then use syncfs. The journal begins with 64 KiB, so that it fills and grows.
//
// Events (search_events_test.go). Those with a colon name their logs, as in "small:ab".
//
//	tiny:       an append for the journal, which stays in the broker's memory
//	small:      an append for the journal, which reaches the page cache
//	large:      an append for the bulk lane
//	direct:     a follower's append, which is written past the page cache
//	cached:     an append in page-cache mode, which the next append of another kind has to cover
//	roll:       a new segment
//	cut:        the truncation of the last batch
//	trim:       the removal of the first batch, which marks the journal for a wipe
//	begin       a flush round takes what was appended; later appends belong to the next one
//	flush       flush rounds run until all appends are acknowledged
//	checkpoint  a checkpoint of all logs, which also closes the descriptors of sealed segments
//	seal        a checkpoint of the logs that have rolled
//	wipe        the wipe, with a checkpoint of the logs that had entries at the mark
//	evict       the page cache drops what looks clean, and closed files forget their errors
//	start       the first start, which creates the logs
//	kill        kill -9, and a start that finds the page cache
//	restart     a clean stop, and a start that finds the page cache
//	reboot      a power cut, and a start
//
// Faults (search_faults_test.go). A write or sync fails with EIO or ENOSPC. The writeback of a write fails, in the next
// sync or in the background. The writeback of another program's file fails, which must not stop the directory.
//
// The oracle (search_oracle_test.go) ends every history with a clean stop, in which faults strike too. It reads the logs
// after a power cut before that stop, after one that follows it, and after a start that finds the page cache. That last
// directory must then acknowledge new records, and keep all of them through a checkpoint and a power cut.
//
// The search leaves out:
//   - goroutines that run at the same time, apart from appends during a flush round;
//   - a second fault, except in the seeded walks, which have up to three;
//   - failed reads, opens, renames, removals and truncations of files, and disks that corrupt bytes or lie about a sync;
//   - power cuts in the middle of an event, which crash_test.go has;
//   - compaction, transactions, repairs, deleted topics, logs on a second file system, and the metadata log;
//   - real file systems: it runs on vfs.Mem, which follows Linux's rules for reporting errors.

import (
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"holdfast/tests/harness/sizetest"
)

// The openings run without faults. After the last two, the journal has entries of the logs a and b, and none of c.
const (
	openingEmpty   = "start"
	openingWritten = "start small:abc flush checkpoint small:ab flush"
	openingTrimmed = openingWritten + " trim:a"
)

// The alphabets. Log c is the one that a syncfs for a and b writes as well.
const (
	basicEvents = "small:ab small:c large:ab large:bc begin checkpoint wipe"
	allEvents   = basicEvents + " tiny:abc direct:bc cached:c roll:abc roll:c cut:b trim:a flush seal evict kill restart reboot"
)

// The stories are histories that are longer than those which the short search exhausts.
var stories = map[string]struct{ opening, history string }{
	"a wipe beside a quiet log":    {openingTrimmed, "small:c flush wipe small:ab flush"},
	"two groups of the bulk lane":  {openingEmpty, "large:ab begin large:bc flush"},
	"new logs":                     {"", "start small:a flush"},
	"segments are sealed together": {openingWritten, "roll:abc small:c flush seal"},
	"a follower truncates":         {openingWritten, "direct:b flush cut:b tiny:b flush"},
	"a start finds the page cache": {openingWritten, "cached:c kill large:c flush"},
	"a log leaves page-cache mode": {openingWritten, "cached:c checkpoint cached:c small:c flush"},
	"an eviction before the sync":  {openingWritten, "tiny:ab large:a evict flush"},
}

// search counts the runs of histories, and keeps what they have found.
type search struct {
	mutant   mutant
	runs     int
	findings []string
}

// findingsMax is the number of findings after which a search ends.
const findingsMax = 3

func (s *search) isOver() bool {
	return len(s.findings) >= findingsMax || len(s.findings) > 0 && s.mutant != mutantNone
}

// try runs one history with some faults, and returns the writes and syncs that faults could strike.
func (s *search) try(opening, history []string, faults ...fault) []operation {
	s.runs++
	r := newTrial(s.mutant, uint64(s.runs))
	err := r.run(opening, history, faults)
	if err != nil {
		s.findings = append(s.findings, fmt.Sprintf("%v, then %v, with %v: %v", opening, history, r.disk.struck, err))
	}
	return r.disk.operations
}

// failEach runs a history without a fault, and then with each single one.
func (s *search) failEach(opening, history []string) {
	for _, f := range faultsOf(s.try(opening, history)) {
		if s.isOver() {
			return
		}
		s.try(opening, history, f)
	}
}

// exhaust calls failEach for the history, and for every continuation of up to `depth` events.
func (s *search) exhaust(opening, history, alphabet []string, depth int) {
	if s.isOver() {
		return
	}
	s.failEach(opening, history)
	if depth == 0 {
		return
	}
	for _, event := range alphabet {
		s.exhaust(opening, append(slices.Clone(history), event), alphabet, depth-1)
	}
}

// A walk has up to walkEvents events, and is run walkRuns times with up to walkFaults faults.
const (
	walkEvents = 20
	walkRuns   = 20
	walkFaults = 3
)

// walk runs one long history that the seed chooses.
func (s *search) walk(seed uint64) {
	dice := rand.New(rand.NewPCG(seed, 0))
	alphabet := strings.Fields(allEvents)
	history := strings.Fields(openingEmpty)
	for range 1 + dice.IntN(walkEvents) {
		history = append(history, withRandomLogs(alphabet[dice.IntN(len(alphabet))], dice))
	}
	all := faultsOf(s.try(nil, history))
	for run := 0; run < walkRuns && !s.isOver(); run++ {
		faults := make([]fault, 1+dice.IntN(walkFaults))
		for i := range faults {
			faults[i] = all[dice.IntN(len(all))]
		}
		s.try(nil, history, faults...)
	}
}

func withRandomLogs(event string, dice *rand.Rand) string {
	verb, _, hasLogs := strings.Cut(event, ":")
	if !hasLogs {
		return event
	}
	sets := strings.Fields("a b c ab ac bc abc")
	return verb + ":" + sets[dice.IntN(len(sets))]
}

// runSearch runs a search on the fake clock, and fails the test for each finding.
func runSearch(t *testing.T, explore func(*search)) *search {
	t.Helper()
	defer debug.SetGCPercent(debug.SetGCPercent(1600))
	s := &search{}
	synctest.Test(t, func(*testing.T) { explore(s) })
	for _, finding := range s.findings {
		t.Error(finding)
	}
	t.Logf("%d runs", s.runs)
	return s
}

func TestSearch_Stories(t *testing.T) {
	sizetest.SkipSweep(t)
	for name, story := range stories {
		t.Run(name, func(t *testing.T) {
			runSearch(t, func(s *search) { s.failEach(strings.Fields(story.opening), strings.Fields(story.history)) })
		})
	}
}

func TestSearch_ShortHistories(t *testing.T) {
	sizetest.SkipSweep(t)
	runSearch(t, func(s *search) { s.exhaust(strings.Fields(openingTrimmed), nil, strings.Fields(basicEvents), 1) })
}

func TestSearch_Walks(t *testing.T) {
	sizetest.SkipSweep(t)
	runSearch(t, func(s *search) {
		for seed := range uint64(5) {
			s.walk(seed)
		}
	})
}

func TestSearch_RefutesMutants(t *testing.T) {
	sizetest.SkipSweep(t)
	for name, each := range map[string]struct {
		mutant
		story string
	}{
		"a checkpoint trusts a later syncfs":  {mutantTrustCheckpoint, "a wipe beside a quiet log"},
		"the bulk lane trusts a later syncfs": {mutantTrustBulk, "two groups of the bulk lane"},
		"new logs use a young descriptor":     {mutantHoldLate, "new logs"},
		"a release without a checkpoint":      {mutantReleaseUnsynced, "a wipe beside a quiet log"},
		"a checkpoint without its syncfs":     {mutantSkipWholeSync, "a wipe beside a quiet log"},
		"an extent without a sync":            {mutantSkipBulkSync, "two groups of the bulk lane"},
	} {
		s := &search{mutant: each.mutant}
		story := stories[each.story]
		synctest.Test(t, func(*testing.T) { s.failEach(strings.Fields(story.opening), strings.Fields(story.history)) })
		if len(s.findings) == 0 {
			t.Errorf("%s: no finding in %d runs, want one", name, s.runs)
			continue
		}
		t.Logf("%s: refuted in run %d: %s", name, s.runs, s.findings[0])
	}
}
