package lag

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	history "holdfast/internal/coordinator/clienthistory"
	"holdfast/internal/protocol/kafka"
)

func unchanged(p *PartitionLag) { p.UnchangedMs = 3_600_000 }

// stableGroup returns a group in which each of the events has happened three times, 10 s apart.
func stableGroup(p PartitionLag, events ...history.Event) *Group {
	var groups history.Groups
	now := kafka.Timestamp(7_200_000)
	for range 3 {
		for _, e := range events {
			now += 10_000
			e.Time, e.JoinedAt, e.ClientID, e.Host = now, now-8000, "app", "/h2"
			groups.Add("g", e)
		}
	}
	return &Group{Group: "my group", Type: Classic, State: "Stable", Members: []Member{{Member: "m", Client: "app", Host: "/h1"}},
		Offsets: []PartitionLag{p}, History: new(groups.Report("g", now))}
}

func explained(g *Group) (names, text string) {
	var list []string
	for _, c := range g.Causes() {
		list = append(list, c.Reason.String())
		text += fmt.Sprint(g.ExplainCause(c))
	}
	return strings.Join(list, ", "), text
}

func TestExplainCause_TellsIncidentsApart(t *testing.T) {
	stuck, done := at(0, 90, unchanged), at(0, 100, unchanged)
	crash, closed := history.Event{Kind: history.SessionTimeout}, history.Event{Kind: history.Left, MaxPollMs: 300_000, IsLast: true}
	twin := func(of string) history.Event {
		return history.Event{Kind: history.Refused, Code: kafka.ErrUnreleasedInstanceID, Other: history.Client{Member: of, Host: "/h1"}}
	}
	refused := history.Event{Kind: history.Refused, Code: kafka.ErrInconsistentGroupProtocol}
	empty := stableGroup(at(0, 90, unchanged, unowned), crash)
	empty.Members, empty.State = nil, "Empty"
	waiting := stableGroup(stuck)
	waiting.History.Wait.ElapsedMs = 20_000
	waiting.History.Wait.Add(history.Client{Member: "m"}, 0)
	for name, c := range map[string]struct {
		g           *Group
		cause, text string
	}{
		"Java polls late": {stableGroup(stuck, history.Event{Kind: history.Left, ClientReason: "consumer poll timeout has expired."}),
			"poll timeout, no progress committed", "keep exceeding their max.poll.interval.ms"},
		"librdkafka polls late": {stableGroup(stuck, history.Event{Kind: history.Left, MaxPollMs: 6000}), "no progress committed",
			"At least 3 members have left"},
		"crashes at a record": {stableGroup(stuck, crash), "no progress committed", "[holdfast consume t -p 0 -o 90 -n 1 -O jsonl]"},
		"closes at a record":  {stableGroup(stuck, closed), "no progress committed", "[holdfast consume t -p 0 -o 90 -n 1 -O jsonl]"},
		"between two crashes": {empty, "no members", "[holdfast consume t -p 0 -o 90 -n 1 -O jsonl]"},
		"crashes after a pause": {stableGroup(at(0, 90, func(p *PartitionLag) { p.UnchangedMs, p.progress.IntervalMs = 60_000, 500_000 }),
			crash), "no progress committed", "At least 3 members have left"},
		"a job and an old event": {g: stableGroup(at(0, 90, unchanged,
			func(p *PartitionLag) { p.BehindMs, p.WaitedMs = 20_000, 0 }), closed)},
		"a job before aborted records": {stableGroup(at(0, 90, unchanged, func(p *PartitionLag) { p.mayBeAborted = true }), closed),
			"no progress committed", "-o 90:100 -n 1 -O jsonl --read-committed"},
		"crashes at the first record": {stableGroup(at(0, -1), crash), "nothing committed",
			"[holdfast consume t -p 0 -o 10 -n 1 -O jsonl]"},
		"crashes with progress": {g: stableGroup(at(0, 99, young, moving), crash)},
		"commits nothing":       {stableGroup(stuck), "no progress committed", "t/0 has been 90 since 1970-01-01T01:00:00Z"},
		"just started":          {stableGroup(stuck, history.Event{Kind: history.Joined}), "no progress committed", ""},
		"hot": {stableGroup(at(0, 90, func(p *PartitionLag) { p.Hot = &Skew{90, 100, 1} })),
			"hot partition", "(90%)"},
		"twins":                  {stableGroup(done, twin("m")), "duplicate instance id", "at h1"},
		"refused":                {stableGroup(done, refused), "join refused", "(3 times)"},
		"waiting":                {waiting, "rebalance held up", "(member m) has not rejoined"},
		"a static restart":       {g: stableGroup(done, twin("gone"))},
		"refused, then joined":   {g: stableGroup(done, refused, history.Event{Kind: history.Joined})},
		"a scheduled job":        {g: stableGroup(done, closed)},
		"an idle topic":          {g: stableGroup(done)},
		"a record after a pause": {g: stableGroup(at(0, 99, unchanged, young))},
	} {
		if cause, text := explained(c.g); cause != c.cause || !strings.Contains(text, c.text) {
			t.Errorf("%s: %q: %s", name, cause, text)
		}
	}
}

func TestEventText_SaysWhatWasSeenOfADeparture(t *testing.T) {
	for want, e := range map[string]history.Event{
		"app at h left 5s after joining, having committed progress": {Time: 6000, HasProgressed: new(true)},
		"app at h left 12s after joining, without committing progress; it gave no reason, and its max.poll.interval.ms is 10s": {
			Time: 13_000, HasProgressed: new(false)},
		`app at h left 12s after joining; the client says "closing"`: {Time: 13_000, ClientReason: "closing"},
	} {
		e.Kind, e.ClientID, e.Host, e.JoinedAt, e.MaxPollMs = history.Left, "app", "/h", 1000, 10_000
		if got := EventText(e); got != want {
			t.Errorf("EventText = %q, want %q", got, want)
		}
	}
}

func TestExplainCause_SuggestsASeekWithoutConfirmingIt(t *testing.T) {
	for name, p := range map[string]PartitionLag{
		"expired unread": at(0, 10, young, func(p *PartitionLag) { p.Start = 50 }),
		"beyond the end": at(0, 200, func(p *PartitionLag) { p.Lag = 0 }),
	} {
		const want = "[holdfast group seek 'my group' --topic t -p 0 --to start]"
		if cause, text := explained(stableGroup(p)); cause != name || !strings.Contains(text, want) {
			t.Errorf("%q: %s; want %q with %s", cause, text, name, want)
		}
	}
}

func TestCauses_BlameAMemberOnlyWithEvidence(t *testing.T) {
	for name, c := range map[string]struct {
		behind, unchanged, otherUnchanged int64 // in seconds
		otherOwner                        string
		want                              string
	}{
		"soon after a rare commit":  {15, 15, 15, "m", ""},
		"long after a rare commit":  {290, 290, 290, "m", "no progress committed"},
		"idle at the last commit":   {40, 3600, 50, "m", "no progress committed"},
		"another member commits":    {55, 55, 1, "n", "no progress committed"},
		"commits another partition": {55, 55, 1, "m", "no progress committed"},
		"behind at its last commit": {300, 15, 15, "m", "consumer behind"},
	} {
		p, other := at(0, 90), at(1, 100)
		p.BehindMs, p.WaitedMs, p.UnchangedMs = c.behind*1000, c.behind*1000, c.unchanged*1000
		other.UnchangedMs, other.Member = c.otherUnchanged*1000, c.otherOwner
		g := stableGroup(p)
		g.Offsets = append(g.Offsets, other)
		if cause, text := explained(g); cause != c.want {
			t.Errorf("%s: %q: %s", name, cause, text)
		}
	}
}

func TestCauses_NameADenialOnlyIfTheMemberNeedsTheTopic(t *testing.T) {
	denied := history.Restriction{ClientID: "app", Host: "/h1", User: "User:ann", DeniedTopics: []string{"t"}}
	limited := history.Restriction{ClientID: "app", Host: "/h1", User: "User:ann",
		Quotas: []history.Quota{{Name: "consumer_byte_rate", Limit: 1024}}}
	owned := func(p *PartitionLag) { p.Client, p.Host = "app", "/h1" }
	for name, c := range map[string]struct {
		p            PartitionLag
		access       history.Access
		isSubscribed bool
		cause, text  string
	}{
		"owns it":         {at(0, 90, owned, unchanged), restricted(denied), true, "consumer refused", "deny User:ann Read on topic t"},
		"never began":     {at(0, -1, unowned), restricted(denied), true, "consumer refused", "deny User:ann Read on topic t"},
		"another owns it": {at(0, 100), restricted(denied), true, "", ""},
		"has left it":     {at(0, 90, unowned), restricted(denied), false, "not assigned", "deny User:ann Read on topic t"},
		"has a quota":     {at(0, 90, owned), restricted(limited), true, "consumer behind", "consumer_byte_rate=1024"},
		"an ample quota":  {at(0, 90, owned, young), restricted(limited), true, "", ""},
		"may not look":    {at(0, 90, unchanged), history.Access{HidesACLs: true}, true, "no progress committed", "was not checked"},
	} {
		g := stableGroup(c.p)
		g.History.Access, g.subscribed = c.access, map[string]bool{"t": c.isSubscribed}
		if cause, text := explained(g); cause != c.cause || !strings.Contains(text, c.text) {
			t.Errorf("%s: %q: %s", name, cause, text)
		}
	}
}

func TestCauses_ARefusalEndsWhenAnotherClientCommits(t *testing.T) {
	for unchangedMs, want := range map[int64]string{170_000: "consumer refused", 1000: ""} {
		g := stableGroup(at(0, 99, unowned, young, moving),
			history.Event{Kind: history.Refused, Request: history.Commit, Code: kafka.ErrTopicAuthorizationFailed})
		g.Members, g.State, g.Offsets[0].UnchangedMs = nil, "Empty", unchangedMs
		g.History.Now += 60_000
		if cause, text := explained(g); cause != want {
			t.Errorf("unchanged for %d ms: %q: %s", unchangedMs, cause, text)
		}
	}
}

func restricted(r history.Restriction) history.Access {
	return history.Access{Restrictions: []history.Restriction{r}}
}

func TestCauses_OfOffsetsThatMovedUntilTheMembersLeft(t *testing.T) {
	g := stableGroup(at(0, 90, unowned, moving), history.Event{Kind: history.Left, IsLast: true})
	g.Members, g.State, g.History.Departures = nil, "Empty", nil
	if cause, text := explained(g); cause != "no members" {
		t.Errorf("%q: %s", cause, text)
	}
}

func TestMarkHot(t *testing.T) {
	for counts, isHot := range map[[3]int64]bool{{900, 50, 50}: true, {900, 0, 0}: true, {600, 400, 0}: false, {9, 0, 0}: false} {
		firsts, partitions := kadm.ListedOffsets{"t": {}}, []*PartitionLag{}
		for i, n := range counts {
			partitions = append(partitions, &PartitionLag{TopicPartition: TopicPartition{"t", int32(i)}, End: 5000})
			firsts["t"][int32(i)] = kadm.ListedOffset{Offset: 5000 - n}
		}
		if markHot(partitions, firsts, 1); partitions[0].Hot != nil != isHot {
			t.Errorf("%v: %+v", counts, partitions[0].Hot)
		}
	}
}

func TestCauses_OfDifferentSubscriptions(t *testing.T) {
	// Member a subscribes to topic a, and member b to topic b. The keys are the owners of a/0, a/1 and b/0.
	for owners, want := range map[[3]string]string{{"a", "b", ""}: "a/1, b/0", {"a", "a", "b"}: ""} {
		g, d := &Group{Type: Classic, State: "Stable"}, groupDescription{}
		d.ProtocolType, d.State = "consumer", "Stable"
		for _, name := range []string{"a", "b"} {
			g.Members = append(g.Members, Member{Member: name})
			d.Members = append(d.Members, kmsg.DescribeGroupsResponseGroupMember{MemberID: name,
				ProtocolMetadata: (&kmsg.ConsumerMemberMetadata{Topics: []string{name}}).AppendTo(nil)})
		}
		for i, p := range []TopicPartition{{"a", 0}, {"a", 1}, {"b", 0}} {
			g.Offsets = append(g.Offsets, PartitionLag{TopicPartition: p, Member: owners[i]})
		}
		g.compareSubscriptions(d)
		got := ""
		for _, c := range g.Causes() {
			got += PartitionsText(c.Places)
		}
		if got != want {
			t.Errorf("%q: nobody reads %q", owners, got)
		}
	}
}

func FuzzApplyHistory(f *testing.F) {
	f.Add(`{"events":[{"event":"refused","client":"\u001b[2J","detail":"\n","client_reason":"\n","other":{"host":"\n"}}]}`)
	f.Add(`{"departures":[{"event":"\n"},{}],"rejoins":{"count":1},"wait":{"count":1,"elapsed_ms":99999,"members":[{"member":"\n"}]}}`)
	f.Add(`{"events":[{"event":"refused","request":"\n","member":"m"}],"access":{"restrictions":[{"client":"app","host":"/h1",` +
		`"user":"\n","group_denied":true,"denied_topics":["\n"],"quotas":[{"name":"\n"}]}]},"progress":{"t":{"0":{"ends":[{}]}}}}`)
	f.Fuzz(func(t *testing.T, encoded string) {
		g := stableGroup(at(0, 90))
		if g.applyHistory([]byte(encoded)) != nil {
			return
		}
		if _, text := explained(g); strings.ContainsAny(text, "\x1b\n") {
			t.Errorf("%q", text)
		}
	})
}
