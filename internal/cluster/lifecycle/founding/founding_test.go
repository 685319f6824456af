package founding_test

import (
	"slices"
	"strings"
	"testing"

	"holdfast/internal/cluster/lifecycle/founding"
	"holdfast/internal/protocol/kafka"
)

func directory(n byte) kafka.DirectoryID { return kafka.DirectoryID{15: n} }

var named = founding.Canonical([]string{"C:9092", "a:9092", "b:9092", "a:9092 "})

func state(id kafka.BrokerID) founding.State {
	return founding.State{Broker: id, Directory: directory(byte(id)), Addresses: named}
}

func with(s founding.State, change func(*founding.State)) founding.State {
	change(&s)
	return s
}

func answers(states ...founding.State) (out []founding.Answer) {
	for i, s := range states {
		out = append(out, founding.Answer{Address: named[i], State: s})
	}
	return out
}

// TestDecide_SaysWhy: every way to wait names what the operator can do.
func TestDecide_SaysWhy(t *testing.T) {
	mine := state(1)
	other := kafka.ClusterID{15: 9}
	proposal := founding.Proposal{ClusterID: kafka.ClusterID{15: 7}, Proposer: 1,
		Voters: []founding.Voter{{Broker: 1, Directory: directory(1)}, {Broker: 2, Directory: directory(2)}, {Broker: 3, Directory: directory(3)}}}
	proposed := func(s *founding.State) { s.Phase, s.Proposal = founding.Proposed, proposal }
	silent := answers(mine, state(2), state(3))
	silent[2] = founding.Answer{Address: "c:9092", Silent: "connection refused"}
	absent := answers(mine, state(2), state(3))
	absent[2] = founding.Answer{Address: "c:9092", Silent: "connection refused", Absent: true}
	for _, x := range []struct {
		name    string
		self    founding.State
		answers []founding.Answer
		action  founding.Action
		reason  string
	}{
		{"silent", mine, silent, founding.Wait, "c:9092 (connection refused)"},
		{"absent", mine, absent, founding.Propose, ""},
		{"not named", state(9), answers(state(1), state(2), state(3)), founding.Wait, "own address is not in bootstrap"},
		{"lists", mine, answers(mine, with(state(2), func(s *founding.State) { s.Addresses = named[:1] }), state(3)), founding.Wait, "the same list"},
		{"twins", mine, answers(mine, state(2), with(state(2), func(s *founding.State) { s.Directory = directory(9) })), founding.Wait, "two brokers have the id 2"},
		{"clone", mine, answers(mine, state(2), with(state(3), func(s *founding.State) { s.Directory = directory(2) })), founding.Wait, "one is a copy"},
		{"lowest", mine, answers(mine, state(2), state(3)), founding.Propose, ""},
		{"not lowest", state(2), answers(mine, state(2), state(3)), founding.Wait, "broker 1 proposes"},
		{"adopt", state(2), answers(with(mine, proposed), state(2), state(3)), founding.Adopt, ""},
		{"wants another", with(state(2), func(s *founding.State) { s.ClusterID = other }), answers(with(mine, proposed), state(2), state(3)), founding.Wait, "cluster.id of this broker"},
		{"not all", with(state(2), proposed), answers(with(mine, proposed), with(state(2), proposed), state(3)), founding.Wait, "broker 3 has not stored"},
		{"all", with(state(2), proposed), answers(with(mine, proposed), with(state(2), proposed), with(state(3), proposed)), founding.Found, ""},
		{"gone", with(state(2), proposed), answers(with(mine, func(s *founding.State) { s.Directory = directory(8) }), with(state(2), proposed), with(state(3), proposed)), founding.Wait, "which is missing"},
		{"join", mine, answers(mine, with(state(2), func(s *founding.State) { s.Phase, s.ClusterID = founding.Founded, other }), state(3)), founding.Join, ""},
		{"two clusters", mine, answers(mine, with(state(2), func(s *founding.State) { s.Phase, s.ClusterID = founding.Founded, other }),
			with(state(3), func(s *founding.State) { s.Phase, s.ClusterID = founding.Founded, proposal.ClusterID })), founding.Wait, "set bootstrap to the brokers of one cluster"},
		{"another cluster", with(mine, proposed), answers(with(mine, proposed), with(state(2), func(s *founding.State) { s.Phase, s.ClusterID = founding.Founded, other }), state(3)), founding.Wait, "empty it"},
		{"old copy", mine, answers(mine, with(state(2), func(s *founding.State) {
			s.Phase, s.ClusterID, s.Proposal = founding.Founded, proposal.ClusterID, proposal
		}), state(3)), founding.Wait, "an older copy"},
	} {
		d := founding.Decide(x.self, x.answers)
		if d.Action != x.action || !strings.Contains(d.Reason, x.reason) || (d.Action == founding.Wait) != (d.Reason != "") {
			t.Errorf("%s: %s %q, want %s %q", x.name, d.Action, d.Reason, x.action, x.reason)
		}
	}
}

func TestDecide_WaitsIfAlone(t *testing.T) {
	mine := with(state(1), func(s *founding.State) { s.WaitsIfAlone = true })
	founded := with(state(2), func(s *founding.State) { s.Phase, s.ClusterID = founding.Founded, kafka.ClusterID{15: 9} })
	proposed := with(mine, func(s *founding.State) {
		s.Phase = founding.Proposed
		s.Proposal = founding.Proposal{ClusterID: kafka.ClusterID{15: 7}, Proposer: 1,
			Voters: []founding.Voter{{Broker: 1, Directory: directory(1)}}}
	})
	request := func(s *founding.State) { s.IsRequested = true }
	contact := func(s *founding.State) { s.Contact = founding.Member{Broker: 2, ClusterID: founded.ClusterID} }
	absent := founding.Answer{Address: "b:9092", Silent: "connection refused", Absent: true}
	for name, x := range map[string]struct {
		answers []founding.Answer // The first is the broker's own.
		want    founding.Action
	}{
		"alone":                        {answers(mine), founding.Wait},
		"alone under two names":        {answers(mine, mine), founding.Wait},
		"the other broker is absent":   {append(answers(mine), absent), founding.Wait},
		"alone, without the setting":   {answers(state(1)), founding.Propose},
		"with another empty broker":    {answers(mine, state(2)), founding.Propose},
		"with a member of a cluster":   {answers(mine, founded), founding.Join},
		"restarted after its proposal": {answers(proposed), founding.Found},
		"requested":                    {answers(with(mine, request)), founding.Propose},
		"requested and contacted":      {answers(with(with(mine, request), contact)), founding.Wait},
		"contacted, with a member":     {answers(with(mine, contact), founded), founding.Join},
		"contacted, no setting":        {answers(with(state(1), contact)), founding.Propose},
	} {
		if d := founding.Decide(x.answers[0].State, x.answers); d.Action != x.want {
			t.Errorf("%s: action = %s (%q), want %s", name, d.Action, d.Reason, x.want)
		}
	}
	if got := with(proposed, contact).Refusal(); got != "" {
		t.Errorf("a broker that is creating a cluster with others refuses with %q, want no refusal", got)
	}
}

// TestDecide_Voters: the lowest ids vote, as many as make an odd number up to five.
func TestDecide_Voters(t *testing.T) {
	for n, want := range map[int]int{1: 1, 2: 1, 3: 3, 4: 3, 5: 5, 6: 5, 9: 5} {
		var list []string
		for i := range n {
			list = append(list, string(rune('a'+i)))
		}
		var present []founding.State
		for i := range n {
			present = append(present, founding.State{Broker: kafka.BrokerID(n - i), Directory: directory(byte(n - i)), Addresses: list})
		}
		var given []founding.Answer
		for _, s := range present {
			given = append(given, founding.Answer{State: s})
		}
		d := founding.Decide(present[n-1], given)
		if d.Action != founding.Propose || len(d.Voters) != want {
			t.Errorf("%d brokers: %s with %d voters, want %d", n, d.Action, len(d.Voters), want)
		}
		for i, v := range d.Voters {
			if v.Broker != kafka.BrokerID(i+1) {
				t.Errorf("%d brokers: voters %v", n, d.Voters)
			}
		}
	}
}

// TestDecide_Roles: three that are only controllers vote alone, fewer together with others;
// those that are only brokers never do.
func TestDecide_Roles(t *testing.T) {
	const both, broker, controller = kafka.RoleBoth, kafka.RoleBroker, kafka.RoleController
	for _, x := range []struct {
		roles []kafka.Role
		want  []kafka.BrokerID
	}{
		{[]kafka.Role{both, broker, both, both}, []kafka.BrokerID{1, 3, 4}},
		{[]kafka.Role{broker, both, broker}, []kafka.BrokerID{2}},
		{[]kafka.Role{broker, broker, both, controller, controller, controller}, []kafka.BrokerID{4, 5, 6}},
		{[]kafka.Role{controller, both}, []kafka.BrokerID{2}},
		{[]kafka.Role{both, both, controller}, []kafka.BrokerID{1, 2, 3}},
		{[]kafka.Role{both, both, both, controller, controller}, []kafka.BrokerID{1, 2, 3, 4, 5}},
		{[]kafka.Role{broker, broker, controller, controller}, []kafka.BrokerID{3}},
		{[]kafka.Role{broker, broker}, nil},
	} {
		var given []founding.Answer
		for i, role := range x.roles {
			given = append(given, founding.Answer{State: with(state(kafka.BrokerID(i+1)), func(s *founding.State) { s.Role = role })})
		}
		var got []kafka.BrokerID
		d := founding.Decide(given[0].State, given)
		for _, v := range d.Voters {
			got = append(got, v.Broker)
		}
		if !slices.Equal(got, x.want) || (d.Action == founding.Wait) != (x.want == nil) {
			t.Errorf("%v: %s %q, voters %v, want %v", x.roles, d.Action, d.Reason, got, x.want)
		}
	}
}

// TestDecide_Level: a cluster begins at what every founder knows, and says nothing of a level
// where one of them does not.
func TestDecide_Level(t *testing.T) {
	for _, x := range [][4]uint16{{4, 4, 4, 4}, {5, 3, 4, 3}, {4, 4, 0, 0}, {0, 4, 4, 0}} {
		var founders []founding.State
		for i, level := range x[:3] {
			founders = append(founders, with(state(kafka.BrokerID(i+1)), func(s *founding.State) { s.Level = level }))
		}
		if d := founding.Decide(founders[0], answers(founders...)); d.Action != founding.Propose || d.Level != x[3] {
			t.Errorf("founders that know %v: %s at level %d, want %d", x[:3], d.Action, d.Level, x[3])
		}
	}
}

func TestProposal_Text(t *testing.T) {
	p := founding.Proposal{ClusterID: kafka.ClusterID{1, 2}, Proposer: 4, Voters: []founding.Voter{{Broker: 4, Directory: directory(4)}}}
	got, err := founding.ParseProposal(p.String())
	if err != nil || !got.Equal(p) {
		t.Errorf("%q gives %+v, %v", p, got, err)
	}
	p.Brokers = []founding.Voter{{Broker: 4, Directory: directory(4)}, {Broker: 5, Directory: directory(5)}}
	if got, err := founding.ParseProposal(p.String()); err != nil || !got.Equal(p) {
		t.Errorf("%q gives %+v, %v", p, got, err)
	}
	short := p.String()
	p.Level = 4
	if got, err := founding.ParseProposal(p.String()); err != nil || !got.Equal(p) || !strings.HasPrefix(p.String(), short+";") {
		t.Errorf("%q gives %+v, %v", p, got, err)
	}
	for _, text := range []string{short + "; level=0", short + "; level=99999", short + ";", short + "; level=4 ", p.String() + " ",
		p.String() + ",5@x", "x", "a b c", p.String() + " ", strings.Replace(p.String(), "4@", "-4@", 1), p.String() + "," + "5@x",
		strings.Repeat("a", 2000)} {
		if got, err := founding.ParseProposal(text); err == nil {
			t.Errorf("%q gives %+v", text, got)
		}
	}
	if got, err := founding.ParseProposal(""); err != nil || !got.IsZero() {
		t.Errorf("no proposal: %+v, %v", got, err)
	}
}

// FuzzParseProposal: whatever is read is written back the same.
func FuzzParseProposal(f *testing.F) {
	voters := []founding.Voter{{Broker: 1, Directory: directory(1)}}
	good := founding.Proposal{ClusterID: kafka.ClusterID{1}, Proposer: 1, Voters: voters}.String()
	f.Add(good)
	if got, err := founding.ParseProposal(good); err != nil || got.String() != good {
		f.Fatalf("a good seed is read as %+v: %v", got, err)
	}
	f.Fuzz(func(t *testing.T, text string) {
		p, err := founding.ParseProposal(text)
		if err != nil {
			return
		}
		again, err := founding.ParseProposal(p.String())
		if err != nil || !again.Equal(p) {
			t.Errorf("%q: %+v, then %+v, %v", text, p, again, err)
		}
	})
}
