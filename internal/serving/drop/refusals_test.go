package drop

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"holdfast/internal/protocol/kafka"
)

var billing = Requester{User: "User:ann", ClientID: "billing", Host: "10.0.0.7"}

func refusalsAt(now time.Time, brokers ...*RefusedClients) []Refusal {
	parts := map[kafka.BrokerID]RefusalPart{}
	for i, b := range brokers {
		b.Expire(now)
		parts[kafka.BrokerID(i)] = b.Part(100)
	}
	return MergeRefusals(parts).Refusals
}

func TestRefusals_AreListedWhileTheyLast(t *testing.T) {
	for name, c := range map[string]struct {
		request  RefusedRequest
		wantOnce int
	}{
		"an old version": {RefusedRequest{Requester: billing, Request: "Produce", TooOld: Versions{Sent: 0, Min: 3}}, 1},
		"a join":         {RefusedRequest{Requester: billing, Request: "JoinGroup", Group: "g", IsJoin: true}, 1},
		"a lookup":       {RefusedRequest{Requester: billing, Request: "FindCoordinator", Group: "g"}, 0},
	} {
		var one, other RefusedClients
		one.Note(c.request, nil, began)
		if got := refusalsAt(began, &one, &other); len(got) != c.wantOnce {
			t.Errorf("%s, refused once: %+v, want %d rows", name, got, c.wantOnce)
		}
		last := began.Add(deniedMin)
		other.Note(c.request, nil, last)
		if got := refusalsAt(last, &one, &other); len(got) != 1 || got[0].Period != (Period{began, last}) {
			t.Errorf("%s, refused by two brokers: %+v, want one row with both times", name, got)
		}
		if got := refusalsAt(last.Add(RefusedFor+time.Second), &one, &other); len(got) != 0 {
			t.Errorf("%s, after the client has stopped: %+v, want nothing", name, got)
		}
	}
}

func TestRefusals_EndWhenTheRequestIsAllowed(t *testing.T) {
	var b RefusedClients
	isAllowed := false
	b.Note(RefusedRequest{Requester: billing, Group: "g", IsJoin: true}, func() bool { return isAllowed }, began)
	before := refusalsAt(began, &b)
	isAllowed = true
	if after := refusalsAt(began, &b); len(before) != 1 || len(after) != 0 {
		t.Errorf("%d rows before the grant and %d after it, want 1 and 0", len(before), len(after))
	}
}

func TestRefusals_AnonymousClientsLeaveRoomForUsers(t *testing.T) {
	var b RefusedClients
	old := RefusedRequest{Request: "Fetch", TooOld: Versions{Sent: 3, Min: 4}}
	for i := range 3 * storedLimits.rows {
		old.Requester = Requester{User: kafka.Anonymous, Host: fmt.Sprint("host-", i)}
		b.Note(old, nil, began)
	}
	old.Requester = billing
	b.Note(old, nil, began)
	if n := len(b.ofAnonymous.refusals.rows); n > storedLimits.rows {
		t.Errorf("%d anonymous rows, want at most %d", n, storedLimits.rows)
	}
	if got := refusalsAt(began, &b); len(got) != 100 || got[0].Requester != billing {
		t.Errorf("%d rows, first %+v; want 100, with the user first", len(got), got[0])
	}
}

func TestRefusals_OfATopicNameTheGroupsThatTheClientLookedUp(t *testing.T) {
	var leader, other RefusedClients
	now, elsewhere := began.Add(deniedMin), billing
	elsewhere.Host = "10.0.0.8"
	denied := RefusedRequest{Requester: billing, Topic: "orders"}
	leader.Note(denied, nil, began)
	other.NoteLookup(Lookup{billing, "g"}, now)
	other.NoteLookup(Lookup{elsewhere, "h"}, now)
	if got := refusalsAt(now, &leader, &other); len(got) != 1 || !slices.Equal(got[0].LookedUp, []string{"g"}) {
		t.Errorf("after one refusal: %+v, want one row with only the group g", got)
	}
	leader.Note(denied, nil, now)
	for i := range lookupsMax {
		other.NoteLookup(Lookup{billing, fmt.Sprint(i)}, now)
	}
	if got := refusalsAt(now, &leader, &other)[0].LookedUp; got != nil {
		t.Errorf("groups of a client that looks up many = %q, want none", got)
	}
}

func TestMergeRefusals_NamesTheBrokersWithoutAnAnswer(t *testing.T) {
	r := MergeRefusals(map[kafka.BrokerID]RefusalPart{1: new(RefusedClients).Part(1), 2: {}})
	if !slices.Equal(r.Unknown, []kafka.BrokerID{2}) || r.Refusals == nil {
		t.Errorf("report = %+v, want an empty list, and broker 2 as unknown", r)
	}
}
