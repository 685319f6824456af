package userstats

import (
	"fmt"
	"reflect"
	"testing"
	"time"
)

var start = time.Date(2027, 1, 8, 9, 0, 0, 0, time.UTC)

func minute(n int) time.Time { return start.Add(time.Duration(n) * time.Minute) }

func TestUserOf_UndoesNameOf(t *testing.T) {
	for _, user := range []string{"ann", "User:ann", "User:", "(others)", "User:(others)", "User:User:(others)"} {
		if got := UserOf(NameOf(user)); got != user {
			t.Errorf("the name %q belongs to user %q, want %q", NameOf(user), got, user)
		}
	}
}

func TestFailureLog(t *testing.T) {
	var l FailureLog
	expect := func(when string, now time.Time, count int64) {
		t.Helper()
		if got := l.Current(now); got.Count != count {
			t.Errorf("%s: %d current failures, want %d", when, got.Count, count)
		}
	}
	expect("at first", start, 0)
	for n := range 3 {
		l.Failed("10.0.0.7", "SASL", minute(n))
	}
	l.Succeeded("10.0.0.8", minute(3))
	expect("after a login from another address", minute(3), 3)
	l.Succeeded("10.0.0.7", minute(3))
	expect("after a login from the same address", minute(3), 0)
	l.Failed("10.0.0.7", "SASL", minute(4))
	expect("when a second client at that address still fails", minute(64), 4)
	expect("over an hour later", minute(65), 0)
	l.Failed("10.0.0.7", "SASL", minute(65))
	expect("in a new series", minute(65), 1)
}

func TestFailureLog_KeepsTheLatestLoginsOfAnHour(t *testing.T) {
	var l FailureLog
	for n := range 100 {
		l.Succeeded(fmt.Sprint(n), start)
		l.Succeeded("steady", minute(1))
	}
	if got := len(l.Successes(minute(1))); got != successesMax {
		t.Errorf("%d logins are kept, want %d", got, successesMax)
	}
	if got, want := l.Successes(minute(61)), []Success{{"steady", minute(1)}}; !reflect.DeepEqual(got, want) {
		t.Errorf("after an hour, the logins are %v, want %v", got, want)
	}
}

func TestSum_AddsUpTheBrokers(t *testing.T) {
	one := User{Name: "ann", Counts: Counts{1, 2, 3, 4}, Rate: Rates{5, 6}, Peak: Rates{7, 8},
		Logins: Logins{Connections: 1, LastLogin: minute(9), FailedLogins: 2, Failing: Failures{2, minute(3), minute(4), "a", "A"}}}
	two := one
	two.LastLogin, two.Failing = minute(8), Failures{1, minute(5), minute(5), "b", "B"}
	bob := User{Name: "bob", Counts: Counts{BytesOut: 100}}
	got := Sum([]Report{
		{Broker: 1, Since: minute(2), Users: []User{{Name: Others}, one}, UnnamedFailures: 1},
		{Broker: 2, Since: minute(1), Users: []User{{Name: Others}, two, bob}, UnnamedFailures: 2}}, nil)
	ann := User{Name: "ann", Counts: Counts{2, 4, 6, 8}, Rate: Rates{10, 12}, Peak: Rates{14, 16},
		Logins: Logins{Connections: 2, LastLogin: minute(9), FailedLogins: 4, Failing: Failures{3, minute(3), minute(5), "b", "B"}}}
	want := Cluster{Since: minute(2), Users: []User{bob, ann}, UnnamedFailures: 3, Unknown: []string{}, Overflowed: []string{}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("sum = %+v, want %+v", got, want)
	}
	if failing := got.Failing(); len(failing) != 1 || failing[0].Name != "ann" {
		t.Errorf("failing users = %+v, want ann, whose failures are spread over two brokers", failing)
	}
}

func TestSum_SaysWhatIsMissing(t *testing.T) {
	full := Report{Broker: 1, Since: start, HasOverflowed: true, Replaced: Counts{BytesIn: 5},
		Users: []User{{Name: Others, Counts: Counts{BytesIn: 2}}}}
	got := Sum([]Report{full}, []string{"broker 2 is silent"})
	if len(got.Users) != 1 || got.Users[0].Name != Others || got.Users[0].BytesIn != 7 {
		t.Errorf("users = %+v, want only %s with 7 bytes", got.Users, Others)
	}
	if len(got.Gaps()) != 2 {
		t.Errorf("gaps = %q, want the silent broker and the full one", got.Gaps())
	}
}

func TestFailing_UsersThatHaveLoggedInComeFirst(t *testing.T) {
	c := Cluster{Users: []User{
		{Name: "admin", Logins: Logins{Failing: Failures{Count: 900}}},
		{Name: "typo", Logins: Logins{LastLogin: start, Failing: Failures{Count: 2}}},
		{Name: "pipeline", Logins: Logins{LastLogin: start, Failing: Failures{Count: 3}}}}}
	if got := c.Failing(); len(got) != 2 || got[0].Name != "pipeline" || got[1].Name != "admin" {
		t.Errorf("failing users = %+v, want pipeline and then admin", got)
	}
}
