package quorum

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/protocol/kafka"
)

func TestPursuit(t *testing.T) {
	at := func(s int) time.Time { return time.Unix(int64(s), 0) }
	var p pursuit
	for _, x := range []struct {
		what           string
		term           kafka.LeaderEpoch
		end, leaderEnd kafka.Offset
		now, want      int // seconds; 0: not known
	}{
		{"a new leader does not know yet", 1, 1, 100, 10, 0},
		{"it has what there was at 10", 1, 100, 110, 20, 10},
		{"nothing came", 1, 100, 120, 30, 10},
		{"not all of what there was at 20", 1, 109, 130, 40, 10},
		{"all of it", 1, 110, 140, 50, 20},
		{"everything", 1, 150, 150, 60, 60},
		{"everything, and nothing is new", 1, 150, 150, 70, 70},
		{"another term begins: the old mark says nothing", 3, 150, 160, 80, 70},
		{"all of what there was at 80", 3, 160, 170, 90, 80},
	} {
		p = p.heard(x.term, x.end, x.leaderEnd, at(x.now))
		got := 0
		if !p.caughtUp.IsZero() {
			got = int(p.caughtUp.Unix())
		}
		if got != x.want {
			t.Errorf("%s: caught up at %d, want %d", x.what, got, x.want)
		}
	}
}

// TestPursuit_OfAQuorum: followers that hear the leader are caught up, idle or not, and one
// that is cut off was so when it was last heard.
func TestPursuit_OfAQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTeam(t, 7)
		w.found(1, 2, 3)
		w.leader(2 * time.Second)
		w.seats[2].must(register(1))
		w.agree(1, 2, 3)
		<-time.After(time.Minute)
		l := w.leader(2 * time.Second)
		cut, other := l.id%3+1, (l.id+1)%3+1
		age := func(id kafka.BrokerID) time.Duration { return l.clock.Now().Sub(l.CaughtUp(id)) }
		if age(cut) > time.Second || age(other) > time.Second {
			t.Fatalf("idle, caught up %v and %v ago", age(cut), age(other))
		}
		w.isolate(cut)
		for n := range 100 {
			l.must(create(fmt.Sprint("t", n), 1))
			<-time.After(100 * time.Millisecond)
		}
		if w.leader(0) != l {
			t.Fatal("another one leads")
		}
		if age(other) > time.Second {
			t.Errorf("the one that follows caught up %v ago", age(other))
		}
		if age(cut) < 9*time.Second || age(cut) > 12*time.Second {
			t.Errorf("the one that is cut off caught up %v ago", age(cut))
		}
		w.close()
	})
}
