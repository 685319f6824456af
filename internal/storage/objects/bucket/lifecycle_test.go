package bucket

import (
	"strings"
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

const archiveID = "3f9c2a7be0d14c65"

func tagged(name, inside string) string { return "<" + name + ">" + inside + "</" + name + ">" }

func amazonRule(action, filter string) string {
	return tagged("Rule", tagged("Status", "Enabled")+action+tagged("Filter", tagged("And", filter)))
}

func googleRule(action, condition string) string {
	return tagged("Rule", tagged("Action", action)+tagged("Condition", tagged("Age", "30")+condition))
}

func TestRules_CountOnlyIfTheyCanMatchTheArchive(t *testing.T) {
	const own, topic = "prod/" + archiveID + "/", "00112233445566778899aabbccddeeff/"
	expires := func(filter string) string { return amazonRule(tagged("Expiration", tagged("Days", "30")), filter) }
	below := func(prefix string) string { return expires(tagged("Prefix", prefix)) }
	moves := func(class, prefix string) string {
		return amazonRule(tagged("Transition", tagged("StorageClass", class)), tagged("Prefix", prefix))
	}
	deletes := func(name, inside string) string { return googleRule("<Delete/>", tagged(name, inside)) }
	for want, rules := range map[string][]string{
		"hazard": {below("pr"), below("prod/3f"), below(own), below(own + "archive.json"), below(own + "points/27-"), below(own + "e"),
			below(own + topic + "12/1000000000007-0c"), expires(tagged("ObjectSizeGreaterThan", "131072")),
			expires(tagged("ObjectSizeLessThan", "0")), expires(tagged("NewFilter", "x")), googleRule("<Delete/>", ""),
			deletes("IsLive", "true"), deletes("NumberOfNewerVersions", "0"), deletes("MatchesStorageClass", "STANDARD"),
			deletes("MatchesPrefix", tagged("Prefix", "prod/")+tagged("Prefix", "logs/")), deletes("MatchesSuffix", ".json"),
			deletes("MatchesSuffix", tagged("Suffix", "f.chunk")+tagged("Suffix", ".jpg"))},
		"": {below("prod/logs/"), below("prod/3f/"), below("prod/0000000000000001/"), below(own + "logs"), below(own + topic + "x"),
			below(own + "archive.json.old"), expires(tagged("ObjectSizeGreaterThan", "5368709120")),
			expires(tagged("ObjectSizeLessThan", "1")), moves("GLACIER_IR", "logs/"), deletes("IsLive", "false"),
			deletes("NumberOfNewerVersions", "2"), deletes("DaysSinceNoncurrentTime", "7"), deletes("MatchesPrefix", "logs/"),
			deletes("MatchesSuffix", tagged("Suffix", ".jpg")), googleRule("<AbortIncompleteMultipartUpload/>", "")},
		"unchecked": {expires(tagged("Tag", "k") + tagged("ObjectSizeLessThan", "900")), deletes("DaysSinceCustomTime", "3"),
			googleRule("<NewAction/>", "")},
		"fee": {moves("GLACIER_IR", ""), moves("ONEZONE_IA", own), googleRule(tagged("SetStorageClass", "ARCHIVE"), "")},
	} {
		inWorld(t, func(t *testing.T, w *world) {
			for _, rule := range rules {
				w.fail(1, reply(200, tagged("LifecycleConfiguration", rule)))
				got, err := w.open().(objects.RuleReader).Rules(t.Context(), archiveID)
				if err != nil || (got.Hazard != "") != (want == "hazard") || (got.Unchecked != "") != (want == "unchecked") ||
					(got.Fee != "") != (want == "fee") {
					t.Errorf("%s: got %+v and error %v, want %q", rule, got, err, want)
				}
			}
		})
	}
}

// The cause Failed lets eviction go on, but does not clear a known hazard.
func TestRules_AnUnexplained404IsNoAnswer(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.fail(1, reply(404, ""), reply(200, "<VersioningConfiguration/>"))
		got, err := w.open().(objects.RuleReader).Rules(t.Context(), archiveID)
		if fails(t, err, objects.Failed, "NoSuchLifecycleConfiguration"); !got.Unversioned {
			t.Errorf("got %+v", got)
		}
	})
}

func TestRules_ADefaultClassWithRetrievalFees(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.fail(2, refuse(404, "NoSuchLifecycleConfiguration", ""), reply(200, "<VersioningConfiguration/>"),
			reply(200, tagged("ListBucketResult", tagged("Contents", tagged("StorageClass", "COLDLINE")))))
		s := objects.NewGuard(w.open(), w.env().Clock)
		got, err := s.Rules(t.Context(), archiveID)
		if said := s.Warnings(t.Context(), archiveID); err != nil || !strings.Contains(got.Fee, "COLDLINE") || len(said) != 1 {
			t.Errorf("got %+v, the warnings %q and error %v", got, said, err)
		}
	})
}

func TestKeys_AgreeWithTheArchiveFormat(t *testing.T) {
	var names []string
	for _, kind := range []string{archive.KindChunk, archive.KindPage, archive.KindManifest} {
		names = append(names, archive.Dir(kafka.TopicIDPartition{Partition: 12})+"/"+archive.Name(1e12, 0xab, kind))
	}
	for _, kind := range []string{archive.KindPoint, archive.KindClaim, archive.KindConflict, archive.KindJudged, archive.KindHeld,
		archive.KindScrubbed} {
		names = append(names, archive.PointName(meta.PointID{Generation: 1, Number: 42, Random: 0xab}, kind))
	}
	for _, name := range names {
		key := archive.ArchiveID(0xcd) + "/" + name
		for i := range key {
			f := filter{prefixes: []string{key[:i+1]}, suffixes: []string{key[i:]}, largerThan: archive.ChunkBytesMax - 1}
			if !f.canMatch(keysOf("", "")) {
				t.Errorf("%+v does not match %s", f, key)
			}
		}
	}
}
