package brokers_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/platform/clock"
	"holdfast/tests/harness/sizetest"
)

// TestCluster_ClockIsSet: the wall clock of one broker, the one that leads and decides,
// is set by an hour while records are written. Nobody is elected or fenced, no member
// of a group is lost, what is young is not deleted, and every record is there.
func TestCluster_ClockIsSet(t *testing.T) {
	for name, skew := range map[string]time.Duration{"forward": time.Hour, "back": -time.Hour} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				f := newFlock(t, 31, 3, "log.retention.check.interval.ms", "5000")
				var walls []*clock.Wall
				for _, b := range f.boxes {
					w := &clock.Wall{}
					b.ground.Clock = w
					walls = append(walls, w)
				}
				f.startAll()
				defer f.stopAll()
				c := f.client()
				defer c.Close()
				adm := kadm.NewClient(c)
				each := sizetest.Pick(30, 300)                // records of about 70 bytes
				half, small := "1800000", fmt.Sprint(55*each) // retention of half an hour, and segments that close
				if _, err := adm.CreateTopic(context.Background(), 3, 3, map[string]*string{"retention.ms": &half, "segment.bytes": &small}, "orders"); err != nil {
					t.Fatal(err)
				}
				member := f.client(kgo.ConsumerGroup("readers"), kgo.ConsumeTopics("orders"), kgo.SessionTimeout(10*time.Second))
				defer member.Close()
				n := 0
				write := func() (slowest time.Duration) {
					for p := range int32(3) {
						slowest = max(slowest, f.produce(c, "orders", p, n, n+each))
					}
					n += each
					return slowest
				}
				write()
				member.PollFetches(context.Background())
				before, members := f.state(c, "orders"), f.members(c, "readers")
				turn := sizetest.Pick(12*time.Second, 20*time.Second) // of sessions, elections and retention
				for i, w := range walls {
					w.Set(skew)
					gap := write()
					<-time.After(turn)
					if gap = max(gap, write()); gap > 500*time.Millisecond {
						t.Errorf("broker %d: a write waited for %v", i+1, gap)
					}
					w.Set(0)
					<-time.After(turn)
				}
				if after := f.state(c, "orders"); after != before {
					t.Errorf("leaders have changed, or the controller: %s before, %s after", before, after)
				}
				if after := f.members(c, "readers"); after != members {
					t.Errorf("a member of the group was lost: %s before, %s after", members, after)
				}
				for p := range int32(3) {
					wantValues(t, f.readAll("orders", p, n), numbers(0, n))
				}
			})
		})
	}
}

// TestClock_SetAheadIsSaid: the log warns once of a wall clock that was set ahead, for
// retention does not go by it. One that was set back is believed, without a word.
func TestClock_SetAheadIsSaid(t *testing.T) {
	for skew, want := range map[time.Duration]int{time.Hour: 1, -time.Hour: 0} {
		bubble(t, func(t *testing.T) {
			f := newFlock(t, 31, 1, "log.retention.check.interval.ms", "5000")
			b, wall := f.boxes[0], &clock.Wall{}
			b.ground.Clock, b.said = wall, &journal{}
			f.startAll()
			defer f.stopAll()
			<-time.After(time.Second) // the broker has seen the clock as it was
			wall.Set(skew)
			<-time.After(time.Minute)
			said := b.said.String()
			if got := strings.Count(said, `level=WARN msg="the system clock was set forward`); got != want || want > 0 && !strings.Contains(said, "ahead=1h0m0s") {
				t.Errorf("set by %v: %d warnings, want %d: %s", skew, got, want, said)
			}
		})
	}
}

// TestCluster_OffsetsOutliveAClockSetAhead: every wall clock is wrong by more than
// offsets are kept for, for longer than a retention check, and then right again.
func TestCluster_OffsetsOutliveAClockSetAhead(t *testing.T) {
	bubble(t, func(t *testing.T) {
		check := sizetest.Pick(10*time.Second, 10*time.Minute)
		f := newFlock(t, 31, 3, "offsets.retention.check.interval.ms", fmt.Sprint(check.Milliseconds()))
		var walls []*clock.Wall
		for _, b := range f.boxes {
			w := &clock.Wall{}
			b.ground.Clock = w
			walls = append(walls, w)
		}
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		f.createTopic(c, "orders", 1, 3)
		adm := kadm.NewClient(c)
		var offsets kadm.Offsets
		offsets.AddOffset("orders", 0, 17, -1)
		if err := adm.CommitAllOffsets(context.Background(), "nightly", offsets); err != nil {
			t.Fatal(err)
		}
		for _, skew := range []time.Duration{8 * 24 * time.Hour, 0} {
			for _, w := range walls {
				w.Set(skew)
			}
			<-time.After(check + sizetest.Pick(10*time.Second, time.Minute))
		}
		got, err := adm.FetchOffsets(context.Background(), "nightly")
		if o, ok := got.Lookup("orders", 0); err != nil || !ok || o.At != 17 {
			t.Errorf("the committed offset is %+v, %v", got, err)
		}
	})
}

// state is who leads the partitions of a topic, in which epochs, and who decides.
func (f *flock) state(c *kgo.Client, topic string) string {
	f.t.Helper()
	m, err := metadata(c, topic)
	if err != nil {
		f.t.Fatal(err)
	}
	text := fmt.Sprintf("controller %d", m.Controller)
	for _, p := range m.Topics[topic].Partitions.Sorted() {
		text += fmt.Sprintf(", %d: leader %d epoch %d isr %v", p.Partition, p.Leader, p.LeaderEpoch, p.ISR)
	}
	return text
}

// members are the state of a group and the ids of its members.
func (f *flock) members(c *kgo.Client, group string) string {
	f.t.Helper()
	g, err := kadm.NewClient(c).DescribeGroups(context.Background(), group)
	if err != nil {
		f.t.Fatal(err)
	}
	text := g[group].State
	for _, m := range g[group].Members {
		text += " " + m.MemberID
	}
	return text
}
