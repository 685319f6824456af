package clienthistory

import (
	"fmt"
	"strings"
	"testing"

	"holdfast/internal/protocol/kafka"
)

func TestAddRequest_RecordsOnlyLastingRefusalsOfTheConsumer(t *testing.T) {
	member, assigner := Client{Member: "m", ClientID: "app", Host: "/h"}, Client{ClientID: "app", Host: "/h"}
	ann := Sender{ClientID: "app", Host: "/h", Principal: "User:ann"}
	eve, far := Sender{ClientID: "app", Host: "/h", Principal: "User:eve"}, Sender{ClientID: "app", Host: "/far", Principal: "User:eve"}
	denied := func(s Sender) Request {
		return Request{Kind: Commit, Sender: s, Code: kafka.ErrGroupAuthorizationFailed}
	}
	commit := func(code kafka.ErrorCode) Request {
		return Request{Kind: Commit, Sender: ann, MayReadGroup: true, Code: code}
	}
	accepted, large := commit(kafka.ErrNone), commit(kafka.ErrOffsetMetadataTooLarge)
	heartbeat := Request{Kind: Heartbeat, Sender: ann, MayReadGroup: true}
	for name, c := range map[string]struct {
		from     Client
		requests []Request
		want     string // since, repeats and whether it has ended, for each event
	}{
		"a member loses access":          {member, []Request{accepted, denied(ann), denied(ann)}, "1 1 false"},
		"so does one that assigns":       {assigner, []Request{accepted, denied(ann)}, "1 0 false"},
		"at a new coordinator":           {member, []Request{denied(ann)}, "0 0 false"},
		"another user has the member id": {member, []Request{accepted, denied(eve)}, ""},
		"another host has the member id": {member, []Request{denied(far)}, ""},
		"an unknown client commits":      {assigner, []Request{denied(eve)}, ""},
		"a rebalance": {member,
			[]Request{commit(kafka.ErrRebalanceInProgress), commit(kafka.ErrIllegalGeneration)}, ""},
		"a heartbeat says nothing of it":  {member, []Request{large, heartbeat}, "0 0 false"},
		"an accepted commit ends it":      {member, []Request{large, large, accepted}, "0 1 true"},
		"a later refusal is counted anew": {member, []Request{large, accepted, large}, "2 0 false"},
	} {
		var groups Groups
		for i, r := range c.requests {
			groups.AddRequest("g", kafka.Timestamp(i), c.from, r)
		}
		var got []string
		for _, e := range groups.Report("g", 10).Events {
			got = append(got, fmt.Sprint(int64(e.Since), e.Repeats, e.HasEnded))
		}
		if joins := groups.TakeActivity().Refusals; strings.Join(got, "; ") != c.want || joins != 0 {
			t.Errorf("%s: events %q and %d refused joins, want %q", name, got, joins, c.want)
		}
	}
}

func TestAddRequest_KeepsFewSendersAndDisplacesNoEvent(t *testing.T) {
	var groups Groups
	groups.Add("quiet", Event{Kind: Joined})
	for i := range 5000 {
		s := Sender{ClientID: fmt.Sprint(strings.Repeat("c", i%300), i), Host: "/h"}
		for _, group := range []string{fmt.Sprint("g", i), "large"} {
			groups.AddRequest(group, 0, Client{ClientID: s.ClientID, Host: s.Host}, Request{Kind: Commit, Sender: s})
		}
	}
	if n := len(groups.Senders("large")); n != sendersKept || groups.senders.bytes > maxBytes ||
		len(groups.Report("quiet", 0).Events) != 1 {
		t.Errorf("%d senders of one group, %d bytes, and the events %+v", n, groups.senders.bytes, groups.Report("quiet", 0).Events)
	}
}
