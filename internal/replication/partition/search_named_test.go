package partition_test

import (
	"strconv"
	"strings"
	"testing"

	"holdfast/tests/harness/sizetest"
)

// expect replays a line, and demands a kind of finding, or none.
func expect(t *testing.T, name string, m mutant, line, kind string) {
	t.Helper()
	found, impossible := replay(m, parseSequence(line), nil)
	if found.kind != kind {
		t.Errorf("%s: -line '%s'\nfinding %q, want %q: %s", name, line, found.kind, kind, found.text)
	}
	if len(impossible) > 0 {
		t.Errorf("%s: in '%s', these events cannot happen: %s", name, line, impossible)
	}
}

func TestSearch_NamedSequences(t *testing.T) {
	for name, line := range map[string]string{
		"an uncommitted tail ends at the log start": "send:p kill:A send:q+ trim:1",
		"it ends at the local start":                "send:p kill:A send:q+ evict:1",
		"it hides a marker":                         "send:t+ send:p kill:A commit+ trim:2",
		"it ends inside the first batch":            "send:p kill:A send:qq+ trim:1",
		"it reaches beyond the log start":           "send:pp kill:A send:q+ trim:1",
		"it is on a follower that seems in sync":    "send:p elect:B stall:A send:q+ trim:1 fetch:A",
		"the leader has no epochs to compare it":    "send:p kill:A send:q+ trim:1+ lose-epochs:B sync elect:B",
		"nor for a longer one":                      "send:pp kill:A send:q+ trim:1+ lose-epochs:B sync elect:B",

		"a window has the offset to which a log rewinds": "padded send:p checkpoint kill:A send:n+ send:nn+ trim:2 start:A+ restart:A",
		"a window has the offset at which it restarts":   "padded send:p checkpoint kill:A send:n+ trim:1 start:A+ restart:A",

		"a late follower meets a leader that began anew": "send:p+ stall:C send:q+ trim:2 wipe:B sync blackout:B",
		"that leader has rewound":                        "send:p+ stall:C elect:B+ send:qq+ trim:2 wipe:A sync blackout:A",
		"only the next leader can compare a follower":    "send:p+ stall:C elect:B+ send:q+ send:q+ trim:2+ lose-epochs:A sync blackout:A",

		"a restored replica is only at a new leader's high watermark": "send:t+ kill:B push retain send:p+ restore:A fetch:A restart:C",
		"it has a deleted key, and its leader has only copied the log": "send:p+ snapshot:B tombstone+ send:q+ reap wipe:C sync " +
			"blackout:C start:C restore:B fetch:B",

		"a start has skipped the original of a retry": "send:p+ hide:B sync elect:B retry:p checkpoint retry:p",

		"a kill follows the drop of the last segment":    "send:p+ trim:1+ drop kill:A",
		"a kill follows a trim past a segment":           "send:p+ roll send:q+ trim:1+ kill:A",
		"only a marker is left of a producer":            "send:t+ abort+ roll send:n+ trim:2+ kill:A",
		"a power cut follows a roll of an emptied log":   "send:p+ trim:1+ roll send:q+ blackout:A",
		"a truncation empties the log":                   "send:p+ send:q trim:1 elect:B+ drop blackout:A",
		"compaction rewrites deleted offsets":            "send:p+ send:q+ send:q+ trim:1+ compact blackout:A",
		"compaction removes the window of the log start": "send:p+ retain+ send:t+ abort+ send:q+ reap blackout:A",

		"an uncommitted batch hides an evicted marker": "send:t+ abort+ restore:C evict:2 send:t late-report:C restart:A",
		"it hides a deleted marker":                    "send:t+ abort+ trim:2+ wipe:C send:t late-report:C restart:A",

		"a forced leader gives up compacted records": "stall:C send:q+ send:q+ compact trim:1+ start:C copy:C force:C",
		"a replica copies a compacted log again":     "send:p reap send:n send:q+ send:q fill:B restart:B retain compact reap blackout:A",

		"a forced leader continues the store":               "send:p kill:A send:q+ evict:1 force:A start:B+ trim:1",
		"it has records beyond the store":                   "send:p send:n kill:A send:q+ evict:1 force:A start:B+ trim:1 restart:A",
		"the store's records end inside its batch":          "send:pp kill:A send:q+ evict:1 force:A start:B+ restart:A",
		"its own records are evicted later":                 "send:p fetch:B restart:B force:B start:A+ evict:1",
		"the store has replaced the earlier of two batches": "send:pp send:p power:A send:nn+ evict:2+ force:A",
		"the store's records are deleted":                   "send:n+ evict:1 send:p kill:A send:q+ trim:2 force:A",
		"a forced leader ends inside a batch":               "send:qq+ trim:1+ wipe:B copy:B force:B",
		"a follower is empty after given-up records":        "send:n+ stall:C send:p+ trim:2+ force:C start:B+ send:q+ trim:2",
	} {
		expect(t, name, mutant{}, line, "")
	}
}

// The manual lists these limits. None of them loses a record.
func TestSearch_Limits(t *testing.T) {
	// A forced recovery means that the other two replicas have failed too.
	expect(t, "the retry of an evicted batch is stored again", mutant{}, "stall:C send:p+ evict:1 force:C start:B+ retry:p", duplicate)
	expect(t, "the retry of a batch that the store's records split is refused", mutant{},
		"send:pp kill:A send:q+ evict:1 force:A start:B+ elect:B retry:p", refused)
	expect(t, "it is also refused after a trim", mutant{},
		"send:pp kill:A send:q+ evict:1 force:A start:B+ elect:B+ trim:2 retry:p", refused)
	expect(t, "the retry of a hidden batch that is deleted before its repair is stored again", mutant{},
		"send:p+ hide:B sync elect:B trim:1 checkpoint retry:p", duplicate)
	expect(t, "no leader can compare the late followers", mutant{}, "send:n+ checkpoint blackout:A start:A retain lose-epochs:A", offline)
	expect(t, "a follower that could compare begins anew behind such a leader", mutant{},
		"send:p+ deafen:A elect:B send:q+ lag alter trim:2+ blackout:B start:B lose-epochs:B", offline)
	expect(t, "a restored leader continues the store, and has no epochs to compare a late follower", mutant{},
		"send:n send:q+ restart:C restore:A evict:2 kill:B", offline)
	expect(t, "nor one that has only restarted", mutant{}, "send:qq+ restart:C restore:A evict:2 restart:B", offline)
}

// A broker crashes at every file operation with which it leaves a bad state.
func TestSearch_EveryCrashPoint(t *testing.T) {
	sizetest.SkipSweep(t)
	for _, opening := range []string{
		"send:p kill:A send:q+ trim:1",
		"send:p kill:A send:q+ send:q+ trim:1 elect:C",
		"send:p kill:A send:qq+ trim:1",
		"send:t+ send:p kill:A commit+ send:q+ trim:2",
		"send:p+ trim:1",
		"send:p+ trim:1+ drop send:q+ send:q+ trim:2",
		"send:p+ trim:1+ kill:A drop:B send:q+", // A has to store its producers, and then to roll where the leader did.
	} {
		for _, crash := range []string{" kill:A@", " power:A@"} {
			for point, isLast := 0, false; !isLast && !t.Failed(); point++ {
				line := opening + crash + strconv.Itoa(point)
				found := attempt(mutant{}, func(x *execution) {
					for word := range strings.FieldsSeq(line) {
						x.do(parseEvent(word))
					}
					isLast = x.hasOutlived
					x.check()
				})
				if found.kind != "" {
					t.Errorf("-line '%s'\n%s: %s", line, found.kind, found.text)
				}
			}
		}
	}
}

func TestSearch_FollowersTakePushes(t *testing.T) {
	pushed := 0
	found := attempt(mutant{}, func(x *execution) {
		for _, e := range parseSequence("send:n+ push send:p+") {
			x.step(e)
		}
		pushed = x.pushed
	})
	if found.kind != "" || pushed != 2 {
		t.Errorf("the followers have taken %d pushes, want 2; finding: %v", pushed, found)
	}
}
