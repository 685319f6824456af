package userstatssvc

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/userstats"
)

func newTable() (*Table, *clock.Sim) {
	c := clock.NewSim(time.Date(2027, 1, 8, 9, 0, 0, 0, time.UTC))
	return New(c), c
}

// connect opens a connection that has sent a request of 10 bytes before its user was known.
func connect(t *Table, name string) *Conn {
	c := &Conn{}
	c.Received(10)
	t.Attach(c, kafka.Principal("User:"+name))
	return c
}

func figuresOf(t *Table, name string) userstats.User {
	for _, u := range t.Report().Users {
		if u.Name == name {
			return u
		}
	}
	return userstats.User{}
}

func TestTable_KeepsAUserThatHasDisconnected(t *testing.T) {
	table, now := newTable()
	c := connect(table, "ann")
	table.Attach(c, "User:ann") // as after a re-authentication
	c.Received(100)
	c.Sent(7)
	c.Throttled(1500 * time.Millisecond)
	if got := figuresOf(table, "ann").Connections; got != 1 {
		t.Errorf("%d connections, want 1", got)
	}
	c.Close()
	want := userstats.User{Name: "ann", Counts: userstats.Counts{BytesIn: 110, BytesOut: 7, Requests: 2, ThrottledSeconds: 1.5},
		CountedSince: now.Now(), Logins: userstats.Logins{LastLogin: now.Now()}}
	if got := figuresOf(table, "ann"); got != want {
		t.Errorf("ann = %+v, want %+v", got, want)
	}
}

func TestTable_CountsNoBrokerAndNoOperator(t *testing.T) {
	table, _ := newTable()
	for _, who := range []kafka.Principal{"Broker:1", kafka.Operator} {
		c := &Conn{}
		table.LoggedIn(who, "10.0.0.1")
		table.Attach(c, who)
		c.Received(10)
		c.Close()
	}
	if r := table.Report(); len(r.Users) != 1 || r.Users[0] != (userstats.User{Name: userstats.Others}) {
		t.Errorf("users = %+v, want only an empty %s", r.Users, userstats.Others)
	}
}

func TestTable_SumsTheRestAndReplacesOnlyUsersThatAreLongGone(t *testing.T) {
	table, now := newTable()
	gone := connect(table, "gone")
	for i := range userstats.UsersMax - 1 {
		connect(table, fmt.Sprint("user-", i))
	}
	now.Advance(2 * replaceAfter)
	gone.Close()
	if table.Report().HasOverflowed {
		t.Error("the table has overflowed, want room for UsersMax users")
	}
	connect(table, "early")
	now.Advance(replaceAfter)
	connect(table, "late")
	connect(table, "later")
	for name, want := range map[string]int64{"gone": 0, "early": 0, "late": 10, "later": 0, "user-0": 10, userstats.Others: 20} {
		if got := figuresOf(table, name).BytesIn; got != want {
			t.Errorf("%s has %d bytes, want %d", name, got, want)
		}
	}
	if r := table.Report(); len(r.Users) != userstats.UsersMax+1 || r.Replaced.BytesIn != 10 || !r.HasOverflowed {
		t.Errorf("%d entries, replaced %+v, overflowed %t; want UsersMax+1, 10 bytes and true", len(r.Users), r.Replaced, r.HasOverflowed)
	}
}

func TestTable_FailedLoginsDisplaceNobody(t *testing.T) {
	table, now := newTable()
	connect(table, "nightly").Close()
	now.Advance(2 * replaceAfter)
	for i := range 2 * userstats.UsersMax {
		table.LoginFailed(fmt.Sprint("guessed-", i), "10.6.6.6", "SASL")
	}
	connect(table, "new")
	for _, name := range []string{"nightly", "new"} {
		if got := figuresOf(table, name).BytesIn; got != 10 {
			t.Errorf("%s has %d bytes, want its own entry with 10", name, got)
		}
	}
	if got := figuresOf(table, userstats.Others); got.FailedLogins == 0 || got.Failing.Count != 0 {
		t.Errorf("the rest = %+v, want failed logins that are only counted", got)
	}
}

func TestTable_NamesThatGetNoEntry(t *testing.T) {
	for _, name := range []string{"", strings.Repeat("n", nameMax+1)} {
		table, _ := newTable()
		connect(table, name)
		if r := table.Report(); len(r.Users) != 1 || r.Users[0].BytesIn != 10 || !r.HasOverflowed {
			t.Errorf("name %.20q: report = %+v, want its bytes in %s", name, r, userstats.Others)
		}
	}
}

func TestTable_NoUserIsTakenForTheSumOfTheOthers(t *testing.T) {
	table, _ := newTable()
	connect(table, "(others)")
	connect(table, "User:(others)")
	for name, want := range map[string]int64{"(others)": 0, "User:(others)": 10, "User:User:(others)": 10} {
		if got := figuresOf(table, name).BytesIn; got != want {
			t.Errorf("%s has %d bytes, want %d", name, got, want)
		}
	}
	if table.Report().HasOverflowed {
		t.Error("the table has overflowed, want room for two users")
	}
}

func TestTable_ALaterLoginAtAnotherBrokerResolvesFailures(t *testing.T) {
	first, now := newTable()
	second := New(now)
	expect := func(when string, want int) {
		t.Helper()
		sum := userstats.Sum([]userstats.Report{first.Report(), second.Report()}, nil)
		if got := sum.Failing(); len(got) != want {
			t.Errorf("%s: failing users = %+v, want %d", when, got, want)
		}
	}
	second.LoggedIn("User:ann", "10.0.0.7")
	now.Advance(time.Second)
	for range 3 {
		first.LoginFailed("ann", "10.0.0.7", "SASL")
	}
	expect("with only an earlier login", 1)
	now.Advance(time.Second)
	second.LoggedIn("User:ann", "10.0.0.8")
	second.LoggedIn("User:bob", "10.0.0.7")
	expect("after logins of another address and another user", 1)
	second.LoggedIn("User:ann", "10.0.0.7")
	expect("after a login from the same address", 0)
}

func TestTable_Rates(t *testing.T) {
	table, now := newTable()
	c := &Conn{}
	table.Attach(c, "User:ann")
	for i, step := range []struct{ bytes, rate, peak int64 }{{5000, 500, 500}, {5000, 1000, 1000}, {0, 500, 1000}, {0, 0, 1000}} {
		c.Received(step.bytes)
		c.Sent(2 * step.bytes)
		now.Advance(userstats.RateWindow / 2)
		table.Sample()
		got := figuresOf(table, "ann")
		rate, peak := userstats.Rates{In: step.rate, Out: 2 * step.rate}, userstats.Rates{In: step.peak, Out: 2 * step.peak}
		if got.Rate != rate || got.Peak != peak {
			t.Errorf("sample %d: rate %v and peak %v, want %v and %v", i, got.Rate, got.Peak, rate, peak)
		}
	}
}

func TestConn_LosesNoBytesThatAreSentDuringAttach(t *testing.T) {
	table, _ := newTable()
	const rounds = 1000
	for range rounds {
		c := &Conn{}
		var writer sync.WaitGroup
		writer.Go(func() { c.Sent(1) })
		table.Attach(c, "User:ann")
		writer.Wait()
		c.Close()
	}
	if got := figuresOf(table, "ann").BytesOut; got != rounds {
		t.Errorf("%d bytes sent, want %d", got, rounds)
	}
}

func TestConn_ARequestNeedsNoAllocationAndNoLock(t *testing.T) {
	table, _ := newTable()
	c := connect(table, "ann")
	table.mu.Lock()
	defer table.mu.Unlock()
	allocations := testing.AllocsPerRun(100, func() {
		c.Received(1)
		c.Sent(1)
		c.Throttled(1)
	})
	if allocations != 0 {
		t.Errorf("%v allocations for a request, want none", allocations)
	}
}
