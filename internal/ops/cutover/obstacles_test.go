package cutover

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/copying/mirror"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/copying/mirrorstatus"
	"holdfast/internal/copying/resume"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/report"
)

// atRest returns an idle source with one partition that ends at offset 100 and a group committed at 40, and a
// mirror that has caught up.
func atRest() (promotionScope, sourceSnapshot) {
	settings := map[string]string{"cleanup.policy": "compact", "retention.ms": "1000", "delete.retention.ms": "60000"}
	topic := mirrorcall.Topic{Name: "t", SourceID: kafka.TopicID{1}, Phase: "mirror", Settings: config.MirrorSettings(settings, false),
		Partitions: []mirrorcall.Progress{{State: mirrorcall.Copying, End: 100, Reached: 100, SourceEnd: 100, LastFetchAge: time.Second}}}
	return promotionScope{status: mirrorcall.Status{Source: "c"}, topics: []mirrorcall.Topic{topic}}, sourceSnapshot{
		cluster: mirrorsource.Cluster{ID: "c",
			Topics: map[string]mirrorsource.Topic{"t": {ID: topic.SourceID, Partitions: make([]mirrorsource.Partition, 1)}}},
		settings: map[string]map[string]string{"t": settings}, starts: mirrorsource.Offsets{"t": {0}},
		ends:   mirrorsource.Offsets{"t": {100}},
		groups: []mirrorsource.Group{{Name: "g", Commits: []mirrorsource.Commit{{Topic: "t", Offset: 40}}}}}
}

func causesOf(list []Obstacle) (causes []mirrorsource.Cause) {
	for _, o := range list {
		causes = append(causes, o.Cause)
	}
	return slices.Compact(causes)
}

func TestObstacles(t *testing.T) {
	type world struct {
		*promotionScope
		*sourceSnapshot
		p *mirrorcall.Progress
	}
	pause := func(cause mirrorsource.Cause) func(world) {
		return func(w world) { w.p.State, w.p.Problem = mirrorcall.Paused, &mirrorsource.Error{Cause: cause} }
	}
	topic := func(id byte, partitions int) mirrorsource.Topic {
		return mirrorsource.Topic{ID: kafka.TopicID{id}, Partitions: make([]mirrorsource.Partition, partitions)}
	}
	for name, c := range map[string]struct {
		change func(world)
		want   mirrorsource.Cause
	}{
		"a share group reads": {func(w world) {
			w.groups = []mirrorsource.Group{{Members: 1,
				ShareMemberTopics: []string{w.topics[0].Name}}}
		}, Consumed},
		"diverged, and no leader there": {func(w world) {
			w.p.State, w.p.Problem, w.ends["t"][0] = mirrorcall.Diverged, &mirrorsource.Error{Cause: mirrorsource.Diverged}, kafka.NoOffset
		}, mirrorsource.Diverged},
		"retention will remove the keys below the source's start": {func(w world) {
			w.starts["t"][0], w.settings["t"]["cleanup.policy"] = 5, "compact,delete"
			w.topics[0].Settings = config.MirrorSettings(w.settings["t"], false)
		}, ""},
		"nothing":                        {func(world) {}, ""},
		"an older broker trusts silence": {func(w world) { w.p.End = 95 }, Behind},
		"the source sends nothing":       {func(w world) { w.p.End, w.p.Withheld = 95, time.Second }, mirrorstatus.Withheld},
		"members that read other topics": {func(w world) { w.groups = append(w.groups, mirrorsource.Group{Name: "h", Members: 1}) }, ""},
		"a write":                        {func(w world) { w.ends["t"][0], w.p.End = 101, 101 }, Written},
		"members":                        {func(w world) { w.groups[0].Members = 1 }, Consumed},
		"a commit without members":       {func(w world) { w.groups[0].Commits[0].Offset++ }, Consumed},
		"hidden offsets": {func(w world) { w.groups[0].Error = &mirrorsource.Error{Cause: mirrorsource.Forbidden} },
			mirrorsource.Forbidden},
		"lag":                            {func(w world) { w.p.End = 99 }, Behind},
		"an answer from before the ends": {func(w world) { w.p.LastFetchAge = time.Minute }, Behind},
		"an open transaction":            {func(w world) { w.p.End, w.p.Blocked = 90, time.Second }, mirrorstatus.OpenTransaction},
		"no check yet":                   {func(w world) { w.p.State = mirrorcall.Checking }, mirrorstatus.Unchecked},
		"old messages":                   {pause(mirrorsource.OldFormat), mirrorsource.OldFormat},
		"a full disk":                    {pause(mirrorsource.Refused), mirrorsource.Refused},
		"the source is shorter":          {func(w world) { w.ends["t"][0] = 99 }, mirrorsource.Shorter},
		"the source has no leader":       {func(w world) { w.ends["t"][0] = kafka.NoOffset }, mirrorsource.NoLeader},
		"keys below the source's start":  {func(w world) { w.starts["t"][0] = 5 }, Untrimmed},
		"more partitions":                {func(w world) { w.cluster.Topics["t"] = topic(1, 2) }, Unequal},
		"another setting":                {func(w world) { w.settings["t"]["retention.ms"] = "-1" }, Unequal},
		"hidden settings":                {func(w world) { delete(w.settings, "t") }, mirrorsource.Forbidden},
		"a new topic of the name":        {func(w world) { w.cluster.Topics["t"] = topic(2, 1) }, mirrorsource.Recreated},
		"another cluster":                {func(w world) { w.cluster.ID = "d" }, mirrorsource.OtherCluster},
		"a standby lacks a topic":        {func(w world) { w.pattern, w.cluster.Topics["new"] = &TopicSelector{}, topic(2, 1) }, Unequal},
	} {
		_, before := atRest()
		s, now := atRest()
		c.change(world{&s, &now, &s.topics[0].Partitions[0]})
		got := append(causesOf(slices.Concat(s.changes(before, now), s.obstacles(now, 5*time.Second))), "")
		if got[0] != c.want || len(got) > 2 {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

// The snapshot of the source is 10 seconds old, and the standby had finished 7 sync rounds when it was taken.
// Promotion needs a finished round that began after the snapshot.
func TestObstacles_ARoundHasToBeginAfterTheSight(t *testing.T) {
	for _, c := range []struct {
		status mirrorcall.Status
		want   []mirrorsource.Cause
	}{
		{mirrorcall.Status{Rounds: 7, Window: time.Second}, []mirrorsource.Cause{mirrorstatus.NoRound}},
		{mirrorcall.Status{Rounds: 8, Window: 12 * time.Second}, []mirrorsource.Cause{mirrorstatus.NoRound}},
		{mirrorcall.Status{Rounds: 8, Window: 3 * time.Second}, nil},
		{mirrorcall.Status{Rounds: 9, Window: 12 * time.Second}, nil},
		{mirrorcall.Status{Rounds: 9, Listed: 1}, []mirrorsource.Cause{mirrorstatus.LeftOut}},
	} {
		if got := causesOf(promotionScope{status: c.status, pattern: &TopicSelector{}}.roundObstacles(7, 10*time.Second)); !slices.Equal(
			got, c.want) {
			t.Errorf("%+v: %q, want %q", c.status, got, c.want)
		}
	}
}

func TestPromotion_BelievesAComparisonForAsLongAsTombstonesStay(t *testing.T) {
	s, _ := atRest()
	now := time.Unix(1e9, 0)
	for verified, want := range map[time.Time]bool{{}: true, now.Add(-59 * time.Second): false, now.Add(-time.Minute): true,
		now.Add(time.Second): true} {
		if got := (Promotion{VerifiedAt: verified}).needsComparison(s.topics[0], now); got != want {
			t.Errorf("verified at %s: %v", verified, got)
		}
	}
}

func TestMove_StaysWithinTheCopy(t *testing.T) {
	here := topicSetOf([]mirrorcall.Topic{{Name: "copying", Partitions: []mirrorcall.Progress{{End: 95, Reached: 100}}},
		{Name: "promoted", Ends: []kafka.Offset{10, kafka.NoOffset}}})
	m := here.migrationOf(mirrorsource.Group{Commits: []mirrorsource.Commit{{Topic: "copying", Offset: 100, Metadata: "m"},
		{Topic: "other", Offset: 1}, {Topic: "promoted", Offset: 12}, {Topic: "promoted", Partition: 1, Offset: 3}}})
	logs := map[kafka.TopicPartition]mirror.Span{at("copying", 0): {To: 95}, at("promoted", 0): {To: 10}}
	m.resume(here, logs, nil, nil, resumeOptions{})
	want := []mirrorsource.Commit{{Topic: "copying", Offset: 95, Metadata: "m"}, {Topic: "promoted", Offset: 10}}
	changes := []Change{{resume.Limited, "copying", 0, 100, 95}, {resume.Limited, "promoted", 0, 12, 10},
		{resume.LeftOut, "promoted", 1, 3, kafka.NoOffset}}
	if !slices.Equal(m.Offsets, want) || !slices.Equal(m.Changes, changes) || strings.Contains(fmt.Sprint(changes), "%!") ||
		!slices.Equal(m.Left, []string{"other", "promoted"}) {
		t.Errorf("%+v", m)
	}
}

func TestGrowth(t *testing.T) {
	for _, c := range []struct {
		policy, ms, bytes string
		hold              time.Duration
		want              int64
	}{
		{"delete", "3600000", "-1", 0, 1000},
		{"delete", "3600000", "-1", 24 * time.Hour, 24_000},
		{"delete", "3600000", "1500", 24 * time.Hour, 500},
		{"delete", "-1", "-1", 0, 0},
		{"compact", "3600000", "-1", 0, 0},
	} {
		topic := mirrorcall.Topic{Partitions: []mirrorcall.Progress{{Bytes: 1000}},
			Settings: map[string]string{"cleanup.policy": c.policy, "retention.ms": c.ms, "retention.bytes": c.bytes}}
		if got := growthOf(topic, c.hold); got != c.want {
			t.Errorf("%+v: %d", c, got)
		}
	}
}

func TestUncopied(t *testing.T) {
	got := uncopied(map[string]string{"retention.ms": "5", "flush.ms": "9223372036854775807", "min.insync.replicas": "1",
		"remote.storage.enable": "true", "preallocate": "false", "confluent.key.schema.validation": "false",
		"confluent.value.schema.validation": "true", "delete.retention.ms": "soon", "segment.bytes": "14", "segment.index.bytes": "70",
		"unclean.leader.election.enable": "true", "confluent.tier.enable": "true", "confluent.key.subject.name.strategy": "Own"})
	want := []string{"confluent.key.subject.name.strategy=Own is not copied", "confluent.tier.enable=true is no setting",
		"delete.retention.ms=soon is not valid here, and becomes",
		"remote.storage.enable=true is not copied, so the mirror keeps the whole history",
		"segment.bytes=14 is not valid here, and gets the default", "segment.index.bytes=70 is not copied",
		"unclean.leader.election.enable=true has no effect"}
	if !slices.EqualFunc(got, want, strings.HasPrefix) {
		t.Errorf("%q", got)
	}
}

func TestGrants_ADenialThatCannotBeStatedIsNotLeftOutInSilence(t *testing.T) {
	const topic, token, literal, read, deny, allow = 2, 6, 3, 3, 2, 3
	for _, c := range []struct {
		acl    mirrorsource.ACL
		denies bool
	}{
		{mirrorsource.ACL{Resource: token, Name: "t", Pattern: literal, Principal: "User:a", Host: "*",
			Operation: read, Permission: allow}, false},
		{mirrorsource.ACL{Resource: topic, Name: "t", Pattern: literal, Principal: "Role:a", Host: "*",
			Operation: read, Permission: deny}, true},
	} {
		if g := grantsOf(mirrorsource.Access{ACLs: []mirrorsource.ACL{c.acl}}); len(g.unsupported) != 1 || g.denies != c.denies ||
			len(g.file().Users) > 0 {
			t.Errorf("%+v: %+v", c.acl, g)
		}
	}
}

func TestLeaders_AreOpenOnlyInTheirNewEpoch(t *testing.T) {
	promoted := []mirrorcall.Topic{{Name: "t", Ends: []kafka.Offset{100}}}
	for want, p := range map[string]report.PartitionStatus{
		"":                    {HighWatermark: 100},
		"has not heard":       {HighWatermark: 100, Mirror: true},
		"NOT_ENOUGH_REPLICAS": {HighWatermark: 100, Refused: "NOT_ENOUGH_REPLICAS"},
		"offset 100":          {HighWatermark: 95},
	} {
		if got := (leaderStatuses{at("t", 0): p}).whyNotWritable(promoted); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%+v: %q", p, got)
		}
	}
}
