package partition_test

// The search shows that no short history loses, doubles or invents a record. It runs sequences of events on three real
// partitions, logs and data directories. After each one it heals everything, compares each replica with the committed records,
// lets each lead, and has every producer repeat its last batches.
//
// A sequence is one line, such as "send:p kill:A send:q+ trim:1+". A, B and C are the brokers, and A leads at first. A plus
// means that all live followers catch up after the event. search_events_test.go lists the events. This prints the replicas
// after each event of a line:
//
//	go test ./internal/replication/partition -run 'TestSearch$' -v -line 'send:p kill:A send:q+ trim:1+'

import (
	"flag"
	"maps"
	"os"
	"slices"
	"testing"
	"time"

	"holdfast/tests/harness/sizetest"
)

var (
	lineFlag     = flag.String("line", "", "TestSearch replays this sequence only")
	alphabetFlag = flag.String("events", "basic", `the events of TestSearch: "basic", "all", or a list`)
	openingFlag  = flag.String("opening", "", "the events with which every sequence of TestSearch begins")
	depthFlag    = flag.Int("depth", 4, "the number of events after the opening")
	failuresFlag = flag.Int("failures", 2, "the most failures in a sequence")
	walkFlag     = flag.Duration("walk", 0, "for how long TestSearch_Random runs; 0 means a fixed number of seeds")
	seedFlag     = flag.Uint64("first-seed", 0, "the first seed of TestSearch_Random")
	mutantFlag   = flag.String("mutant", "", "the name of a rule that both searches break on purpose")
)

const (
	basicEvents = "send:p send:q+ send:qq+ send:t+ commit+ kill:X start:X trim:N"
	allEvents   = basicEvents + " send:t send:nn+ abort commit resend tombstone+ filler sync fetch:X copy:X late-response:X deliver push" +
		" elect:X evict:N retain checkpoint drop compact reap expire restart:X snapshot:X power:X stall:X blackout:X wipe:X restore:X" +
		" force:X fill kill:X@ power:X@ lag alter deafen:X misdirect:X"
	// rareEvents are drawn only at random. Most are variants of others.
	rareEvents = " send:p+ send:pp send:q send:tt+ send:n abort+ resend+ tombstone filler+ trim:N+ evict:N+ retain+ start:X+ elect:X+" +
		" late-report:X roll roll:X drop:X checkpoint:X compact:X expire:X fill:X"
	settingEvents = "min-isr-1 txn-v1 internal padded"
	// largeEvents follow the setting "large". They leave a follower's records in memory, and crash it while it writes them.
	largeEvents = "send:p send:q+ copy:X elect:X kill:X power:X start:X trim:N kill:X@ power:X@"
	// hiddenEvents let a replica lead while its producer table lacks a batch, and end that state.
	hiddenEvents = "hide:X sync elect:X send:p send:q+ retry:p resend checkpoint kill:X start:X"
)

func (s *search) failWithFindings(t *testing.T) {
	t.Helper()
	for _, line := range s.shortestFirst() {
		t.Errorf("-line '%s'\n%s: %s", line, s.findings[line].kind, s.findings[line].text)
	}
	if t.Failed() {
		t.Logf("failed sequences by kind: %v", s.counts)
	}
}

func replayLine(t *testing.T, line sequence) {
	for _, e := range line {
		if e.kind == nil {
			t.Fatalf("%q is no event. Events look like kill:A, send:pp+ or trim:2, and have these names: %v", e.text,
				slices.Sorted(maps.Keys(eventKinds)))
		}
	}
	found, impossible := replay(mutantNamed(t, *mutantFlag), line, os.Stdout)
	if len(impossible) > 0 {
		t.Errorf("these events cannot happen at their place, and were skipped: %s", impossible)
	}
	if found.kind != "" {
		t.Errorf("%s: %s", found.kind, found.text)
	}
}

func TestSearch(t *testing.T) {
	sizetest.SkipSweep(t)
	if *lineFlag != "" {
		replayLine(t, parseSequence(*lineFlag))
		return
	}
	events := *alphabetFlag
	if named, ok := map[string]string{"basic": basicEvents, "all": allEvents}[events]; ok {
		events = named
	}
	s := &search{failuresMax: *failuresFlag, mutant: mutantNamed(t, *mutantFlag)}
	s.exhaust(parseSequence(*openingFlag), parseAlphabet(events), *depthFlag)
	t.Logf("depth %d: %d sequences, %d states, %d findings", *depthFlag, s.sequences, s.states, len(s.findings))
	s.failWithFindings(t)
}

// The openings lead to states that are too deep for TestSearch, and every event follows each of them.
func TestSearch_AfterOpenings(t *testing.T) {
	sizetest.SkipSweep(t)
	s, depth := &search{failuresMax: *failuresFlag}, sizetest.Pick(1, 2)
	for _, opening := range []string{
		"send:p kill:A send:qq+",
		"send:p kill:A send:q+ evict:1",
		"send:t+ send:p kill:A commit+",
		"send:p+ stall:C tombstone+ send:q+ compact",
		"send:p+ snapshot:A send:q fetch:B fetch:C blackout:A",
		"send:n+ push send:p",
	} {
		s.exhaust(parseSequence(opening), parseAlphabet(allEvents), depth)
	}
	t.Logf("depth %d after the openings: %d sequences, %d states, %d findings", depth, s.sequences, s.states, len(s.findings))
	s.failWithFindings(t)
}

func TestSearch_LargeRecords(t *testing.T) {
	sizetest.SkipSweep(t)
	s := &search{failuresMax: *failuresFlag}
	s.exhaust(parseSequence("large send:p"), parseAlphabet(largeEvents), 2)
	t.Logf("%d sequences, %d states, %d findings", s.sequences, s.states, len(s.findings))
	s.failWithFindings(t)
}

func TestSearch_HiddenBatches(t *testing.T) {
	sizetest.SkipSweep(t)
	s := &search{failuresMax: *failuresFlag}
	s.exhaust(parseSequence("send:p+ hide:B sync elect:B retry:p"), parseAlphabet(hiddenEvents), 2)
	t.Logf("%d sequences, %d states, %d findings", s.sequences, s.states, len(s.findings))
	s.failWithFindings(t)
}

func TestSearch_Random(t *testing.T) {
	sizetest.SkipSweep(t)
	s, began := &search{failuresMax: *failuresFlag, mutant: mutantNamed(t, *mutantFlag)}, time.Now()
	settings, alphabet := parseSequence(settingEvents), parseAlphabet(allEvents+rareEvents)
	for seed := *seedFlag; s.sequences < 300 || time.Since(began) < *walkFlag; seed++ {
		s.walk(seed, settings, alphabet, 8+int(seed%17))
	}
	t.Logf("%d random sequences from seed %d, %d findings", s.sequences, *seedFlag, len(s.findings))
	s.failWithFindings(t)
}
