package tiering

import (
	"strings"
	"testing"

	"holdfast/tests/harness/sizetest"
)

// mutant names a rule that the model breaks on purpose.
type mutant string

const (
	manifestFollowsLog       mutant = "a manifest starts where the local log starts"
	trimsWhileEnabling       mutant = "the leader trims its log while the tier record is being created"
	uploadsAnewUnannounced   mutant = "the leader uploads anew without a report of damage"
	evictsUploaded           mutant = "the leader evicts what it has uploaded"
	readsNothing             mutant = "a point counts without being read"
	readsYoungPoint          mutant = "a point is read before it is two minutes old"
	uploaderReads            mutant = "the uploader reads its own chunks back"
	readerIsNotLeader        mutant = "any broker but the present leader reads back"
	laxBaseline              mutant = "chunks are skipped that were read before the partition was tiered"
	raisesDespiteDamage      mutant = "the evictable offset rises despite damage"
	raisesAfterRewrite       mutant = "the evictable offset rises after entries were replaced"
	raisesAfterRecovery      mutant = "the evictable offset rises after a forced recovery"
	acceptsOldEpoch          mutant = "a manifest of a deposed leader is accepted"
	evictsDespiteDamage      mutant = "the leader evicts despite damage"
	evictsAfterRepair        mutant = "the leader evicts before a repair was read back"
	followerKeepsStart       mutant = "a follower is in sync before it has followed the local start"
	trimsOnlyLog             mutant = "a trim changes only the local log"
	trimsInOldEpoch          mutant = "a trim of a deposed leader is accepted"
	sweepsNewVersions        mutant = "the sweep deletes objects that are newer than the oldest point"
	sweepIgnoresManifest     mutant = "the sweep keeps only what the oldest point lists"
	damageShortens           mutant = "a repair drops the entries below the local start"
	anewDropsHistory         mutant = "a new upload drops the entries below the local start"
	rebuildsOldHistory       mutant = "a manifest is rebuilt from before a forced recovery"
	reusesOffsets            mutant = "a recovered log ends below the evictable offset"
	keepsRecordsBelow        mutant = "a recovered log keeps its records below the evictable offset"
	alignsOnlyInForcedEpoch  mutant = "a restart forgets that the log must be aligned"
	attachesListedOffset     mutant = "an attach takes the evictable offset that the point lists"
	attachesAsOwner          mutant = "an attach is accepted after the claim"
	claimClearsManifest      mutant = "a claim clears the manifest"
	claimComparesEvictable   mutant = "a claim compares with the evictable offset of the newest point"
	claimComparesEnd         mutant = "a claim compares only the end offsets"
	needsNoOwnership         mutant = "a displaced cluster goes on evicting"
	neverAnswers             mutant = "the former owner does not answer a claim"
	answersByDisk            mutant = "the former owner answers only if its disks lack records"
	answersOnlyAsOwner       mutant = "the former owner answers only the first claim"
	deletesAtOnce            mutant = "a new owner deletes without waiting"
	endsWithHistory          mutant = "the tier record ends while records may be evicted"
	endsBeforeLogsAreTrimmed mutant = "the tier record ends while a log has trimmed records"
)

// scenarios has the bounds of each search, and the mutants that it must refute with the demand that each breaks.
var scenarios = map[string]struct {
	scenario
	refutes map[mutant]string
}{
	"unsynced store": {scenario{bounds: budget{writes: 2, uploads: 3, points: 2, powerCuts: 1, elections: 1}, hasOldView: true},
		map[mutant]string{evictsUploaded: "lost", readsNothing: "lost", readsYoungPoint: "lost", manifestFollowsLog: "lost"}},
	"stale mount": {scenario{bounds: budget{writes: 2, uploads: 3, points: 3, staleMounts: 1, elections: 2}},
		map[mutant]string{uploaderReads: "lost", readerIsNotLeader: "lost"}},
	"enabling on an unsynced store": {scenario{bounds: budget{writes: 2, uploads: 2, points: 2, powerCuts: 1, switches: 1},
		isUntiered: true},
		map[mutant]string{laxBaseline: "lost"}},
	"damage": {scenario{bounds: budget{writes: 2, uploads: 3, points: 2, damages: 1, powerCuts: 1}, hasOldView: true},
		map[mutant]string{uploadsAnewUnannounced: "lost", raisesAfterRewrite: "lost", evictsDespiteDamage: "lost",
			evictsAfterRepair: "lost",
			damageShortens:    "lost"}},
	"trims": {scenario{bounds: budget{writes: 2, uploads: 2, points: 2, trims: 2, sweeps: 1, elections: 1}, hasOldView: true},
		map[mutant]string{trimsOnlyLog: "returned", sweepsNewVersions: "swept"}},
	"switching": {scenario{bounds: budget{writes: 2, uploads: 2, points: 2, trims: 1, switches: 3}, isUntiered: true, hasOldView: true},
		map[mutant]string{trimsWhileEnabling: "returned", endsWithHistory: "lost", endsBeforeLogsAreTrimmed: "returned"}},
	"forced recovery": {scenario{bounds: budget{writes: 3, uploads: 2, points: 2, lags: 1, recoveries: 1, elections: 1, trims: 1}},
		map[mutant]string{raisesAfterRecovery: "wrong", acceptsOldEpoch: "wrong", followerKeepsStart: "wrong", trimsInOldEpoch: "lost",
			anewDropsHistory: "lost", reusesOffsets: "lost", keepsRecordsBelow: "wrong", alignsOnlyInForcedEpoch: "lost"}},
	"rebuilt manifest": {scenario{bounds: budget{writes: 2, uploads: 2, points: 2, lags: 1, recoveries: 1, damages: 1, rebuilds: 1,
		sweeps: 1}}, map[mutant]string{rebuildsOldHistory: "wrong", raisesDespiteDamage: "lost", sweepIgnoresManifest: "swept"}},
	"takeover": {scenario{bounds: budget{writes: 2, uploads: 2, points: 3, damages: 1, sweeps: 1, attachments: 1, claims: 1, stops: 1}},
		map[mutant]string{attachesListedOffset: "lost", attachesAsOwner: "swept", claimClearsManifest: "lost",
			claimComparesEnd: "swept"}},
	"takeover from an older point": {scenario{bounds: budget{writes: 2, uploads: 2, points: 2, attachments: 1, claims: 1}},
		map[mutant]string{claimComparesEvictable: "lost"}},
	"claim beside a running owner": {scenario{bounds: budget{writes: 1, uploads: 2, points: 3, trims: 1, sweeps: 1, attachments: 1,
		claims: 2}, hasOldView: true}, map[mutant]string{needsNoOwnership: "lost", neverAnswers: "lost", answersByDisk: "lost",
		answersOnlyAsOwner: "lost", deletesAtOnce: "lost"}},
}

func TestModel_KeepsEveryRecord(t *testing.T) {
	sizetest.Slow(t)
	for name, test := range scenarios {
		t.Run(name, func(t *testing.T) {
			r := explore(test.scenario, "")
			if r.violation != "" {
				t.Fatalf("%s, after: %s", r.violation, r.trace)
			}
			if r.evictions == 0 {
				t.Errorf("none of %d states has an evicted record", r.states)
			}
			t.Logf("%d states, %d with evicted records", r.states, r.evictions)
		})
	}
}

func TestModel_RefutesMutants(t *testing.T) {
	sizetest.Slow(t)
	for _, test := range scenarios {
		for broken, demand := range test.refutes {
			t.Run(string(broken), func(t *testing.T) {
				r := explore(test.scenario, broken)
				if !strings.HasPrefix(r.violation, demand) {
					t.Errorf("want a violation of the kind %q among %d states", demand, r.states)
				}
				t.Logf("%s, after: %s", r.violation, r.trace)
			})
		}
	}
}
