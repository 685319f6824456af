package mirrors_test

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/copying/resume"
	"holdfast/internal/ops/cutover"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// interrupter is a client hook that cancels a command after a given number of calls. The last call reaches the
// broker, but its reply is lost.
type interrupter struct {
	left   atomic.Int64
	cancel context.CancelFunc
}

func (c *interrupter) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if kmsg.Key(key) == kmsg.DescribeCluster && c.left.Add(-1) == 0 {
		c.cancel()
	}
}

// interruptAt runs `command`, cancels it at call number `call`, and reports whether the command made that many
// calls.
func interruptAt(s fixture.Sites, call int64, command func(context.Context, cutover.Link) error) (wasCut bool, _ error) {
	ctx, cancel := context.WithCancel(s.T.Context())
	defer cancel()
	c, l := &interrupter{cancel: cancel}, s.Link()
	c.left.Store(call)
	l.Conn.Client = s.Target.Client(kgo.WithHooks(c))
	defer l.Conn.Client.Close()
	err := command(ctx, l)
	<-time.After(time.Second)
	return ctx.Err() != nil, err
}

func createMirrors(ctx context.Context, l cutover.Link) error {
	plan, err := l.PlanCopy(ctx, cutover.CreateRequest{})
	if err == nil {
		err = l.Create(ctx, cutover.CreateRequest{}, &plan)
	}
	for _, t := range plan.Topics {
		if t.Error != nil {
			return t.Error
		}
	}
	return errors.Join(err, errorOf(plan.Groups))
}

func errorOf(moves []cutover.GroupMigration) error {
	for _, m := range moves {
		if m.Error != nil {
			return m.Error
		}
	}
	return nil
}

func promoteBy(r cutover.Promotion) func(context.Context, cutover.Link) error {
	return func(ctx context.Context, l cutover.Link) error {
		p, err := l.PlanPromotion(ctx, r)
		if err == nil {
			err = l.Promote(ctx, r, &p)
		}
		if err == nil && !p.Open {
			return errors.New(p.Obstacles[0].String())
		}
		return errors.Join(err, errorOf(p.Raised))
	}
}

func deleteMirror(s fixture.Sites, topic string) {
	s.T.Helper()
	if _, err := kadm.NewClient(s.Target.Admin).DeleteTopic(s.T.Context(), topic); err != nil {
		s.T.Fatal(err)
	}
}

// Each command is interrupted at each of its calls, in a new cluster each time. The command may report success only
// if its work is done, and a second run must finish the work.
func TestSteps_EachCommandCutAtEachCall(t *testing.T) {
	type command = func(context.Context, cutover.Link) error
	for name, prepare := range map[string]func(fixture.Sites) (_ command, billingAt int64){
		"copy anew": func(s fixture.Sites) (command, int64) {
			s.Target.SeekGroup("billing", "a", 7)
			deleteMirror(s, "a")
			return createMirrors, 7
		},
		"move-group": func(fixture.Sites) (command, int64) {
			return func(ctx context.Context, l cutover.Link) error {
				moves, err := l.PlanGroups(ctx, []string{"billing"})
				if err == nil {
					moves, err = l.MigrateGroups(ctx, moves)
				}
				return errors.Join(err, errorOf(moves))
			}, 4
		},
		"promote one application": func(s fixture.Sites) (command, int64) { return promoteBy(only(s, "invoices")), 4 },
		"promote by force": func(s fixture.Sites) (command, int64) {
			s.Target.SeekGroup("billing", "a", 4)
			s.Source.MustTrim("a", 6)
			s.AwaitProgress("a", "follows the start", func(p mirrorcall.Progress) bool { return p.Start == 6 })
			return promoteBy(fixture.Forced), 6
		},
	} {
		t.Run(name, func(t *testing.T) {
			for call, wasCut := int64(1), true; wasCut && !t.Failed(); call++ {
				brokertest.Bubble(t, func(t *testing.T) {
					s := startChain(t)
					s.AwaitEnd("a", 10)
					run, want := prepare(s)
					var err error
					if wasCut, err = interruptAt(s, call, run); err != nil {
						err = run(t.Context(), s.Link())
					}
					if got := s.Target.Position("billing", "a"); err != nil || got != want || call == 1 && !wasCut {
						t.Errorf("cut at call %d: billing is at %d, want %d: %v", call, got, want, err)
					}
				})
			}
		})
	}
}

func TestSteps_CopyingAnewSetsNoGroupBack(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := startOrders(t, 3)
		s.AwaitEnd("orders", 10)
		s.Target.SeekGroup("billing", "orders", 9)
		member := joinGroup(s.Target, "billing", "orders")
		deleteMirror(s, "orders")
		if err := createMirrors(t.Context(), s.Link()); mirrorsource.ErrorOf(err) == nil || s.MirrorOf("orders").Name != "" {
			t.Fatalf("a running group would read the new copy from its start: %v", err)
		}
		member.Close()

		s.Mirror("orders") // as if the command was interrupted after this step
		wantRefused(s, s.Plan(fixture.Planned), cutover.Uninherited)
		if m := moveGroup(s, "billing"); m.Error == nil || m.Error.Cause != cutover.Uninherited {
			t.Errorf("%+v", m)
		}
		copyAgain := func(want int64) {
			t.Helper()
			if err := createMirrors(t.Context(), s.Link()); err != nil {
				t.Fatal(err)
			}
			s.AwaitEnd("orders", 10)
			s.WantPosition("billing", "orders", want)
		}
		copyAgain(9)
		s.Target.SeekGroup("billing", "orders", 7) // an operator resets the offset on purpose
		copyAgain(7)
		<-time.After(time.Second)
		deleteMirror(s, "orders")
		copyAgain(7)
		s.WantPromoted(fixture.Planned)
		s.WantPosition("billing", "orders", 7)
	})
}

func TestSteps_ANewCopyOfOtherRecordsIsReadFromWhereTheyPart(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := startOrders(t, 1)
		b := s.Source.Brokers[0]
		older := b.CopyDisk()
		s.Write("orders", 10, 12)
		s.AwaitEnd("orders", 12)
		s.Target.SeekGroup("billing", "orders", 12)
		s.Target.StopAll()
		b.Kill(1)
		b.RestoreDisk(older)
		s.Source.StartAll()
		s.Write("orders", 100, 105)
		s.Target.StartAll()
		s.AwaitProblem("orders", mirrorsource.Diverged)
		<-time.After(5 * time.Second) // until the leader has stored the divergence
		deleteMirror(s, "orders")
		plan, err := s.Link().PlanCopy(t.Context(), cutover.CreateRequest{})
		if err != nil || len(plan.Groups) != 1 || len(plan.Groups[0].Changes) != 1 || plan.Groups[0].Changes[0].To != 10 {
			t.Fatalf("%+v, %v", plan.Groups, err)
		}
	})
}

func TestSteps_DroppedMetadataHasALine(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := startOrders(t, 1)
		var offsets kadm.Offsets
		offsets.Add(kadm.Offset{Topic: "orders", At: 4, LeaderEpoch: -1, Metadata: "from here"})
		if err := kadm.NewClient(s.Target.Admin).CommitAllOffsets(t.Context(), "billing", offsets); err != nil {
			t.Fatal(err)
		}
		want := []cutover.Change{{Kind: resume.NoMetadata, Topic: "orders", From: 4, To: 4}}
		if m := moveGroup(s, "billing"); !slices.Equal(m.Changes, want) {
			t.Errorf("%+v", m)
		}
	})
}

func TestSteps_OnlyChosenTopicsSkipOffsets(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := startChain(t)
		s.AwaitEnd("a", 10)
		s.WantPromoted(cutover.Promotion{Force: true, Skip: 20, SkipIn: only(s, "invoices").Topics})
		wantNextOffset(s, "a", 10)
		wantNextOffset(s, "invoices", 20)
	})
}
