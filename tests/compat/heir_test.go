//go:build rig

package compat_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/rig"
)

// TestCoordinatorsHeir kills the coordinator of members that have joined and have not got
// their assignment. Its heir answers their SyncGroup as Apache Kafka's does.
func TestCoordinatorsHeir(t *testing.T) {
	if brokers() == 1 {
		t.Skip("one broker has no heir")
	}
	began := time.Now()
	answers := func(target rig.Target) map[string]string {
		return heirsAnswers(t, cluster.Run(t, cluster.Options{Target: target, Brokers: brokers(), Dir: rig.TempDir(t)}))
	}
	ours, theirs := answers(rig.DefaultTarget(t)), answers(rig.ApacheKafka{})
	for _, w := range waiting {
		t.Logf("%s: %s", w.what, ours[w.what])
		if ours[w.what] != theirs[w.what] {
			t.Errorf("%s: %s; Apache Kafka says %s", w.what, ours[w.what], theirs[w.what])
		}
	}
	rig.Record(t, rig.Result{What: "a coordinator dies between JoinGroup and SyncGroup: the next one answers as Apache Kafka's" + onBrokers(),
		Rounds: len(waiting), Seconds: time.Since(began).Seconds()})
}

// waiting are members between JoinGroup and SyncGroup.
var waiting = []struct {
	what           string
	static, before bool // it has an instance id; it had an assignment of the generation before
}{
	{"new member", false, false},
	{"new static member", true, false},
	{"member that joined again", false, true},
	{"static member that joined again", true, true},
}

// heirsAnswers is what the next coordinator says to each of the waiting.
func heirsAnswers(t *testing.T, c *cluster.Cluster) map[string]string {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 4*time.Minute)
	defer cancel()
	cl := rig.NewClient(t, c.Addr(), kgo.RetryTimeout(time.Minute))
	var victim *cluster.Node
	var members []*bareMember
	for _, w := range waiting {
		m := &bareMember{cl: cl}
		if w.static {
			m.instance = kmsg.StringPtr("i")
		}
		for { // all with the same coordinator
			m.group = topicName("heir")
			at := kadm.NewClient(cl).FindGroupCoordinators(ctx, m.group)[m.group]
			if ctx.Err() != nil {
				t.Fatal(at.Err)
			}
			if at.Err != nil { // the first one has the topic made that groups are kept in
				time.Sleep(300 * time.Millisecond)
				continue
			}
			if victim == nil {
				victim = c.Nodes[int(at.NodeID)-1]
			}
			if int(at.NodeID) == int(victim.ID) {
				break
			}
		}
		err := m.join(ctx)
		if err == nil && w.before {
			if err = m.sync(ctx); err == nil {
				err = m.join(ctx)
			}
		}
		if err != nil {
			t.Fatalf("%s: %v", w.what, err)
		}
		members = append(members, m)
	}
	victim.Kill()
	answers := map[string]string{}
	for i, m := range members {
		err := m.sync(ctx)
		var said *kerr.Error
		if err != nil && !errors.As(err, &said) {
			t.Fatalf("%s: %v", waiting[i].what, err)
		}
		answers[waiting[i].what] = fmt.Sprint(err)
	}
	return answers
}

// bareMember speaks the group protocol request by request.
type bareMember struct {
	cl         *kgo.Client
	group, id  string
	instance   *string
	generation int32
}

func (m *bareMember) join(ctx context.Context) error {
	for {
		req := kmsg.NewPtrJoinGroupRequest()
		req.Group, req.MemberID, req.InstanceID, req.ProtocolType = m.group, m.id, m.instance, "consumer"
		req.SessionTimeoutMillis, req.RebalanceTimeoutMillis = 45_000, 60_000
		p := kmsg.NewJoinGroupRequestProtocol()
		p.Name = "range"
		req.Protocols = append(req.Protocols, p)
		res, err := req.RequestWith(ctx, m.cl)
		if err != nil {
			return err
		}
		m.id, m.generation = res.MemberID, res.Generation
		if err = kerr.ErrorForCode(res.ErrorCode); !errors.Is(err, kerr.MemberIDRequired) {
			return err
		}
	}
}

func (m *bareMember) sync(ctx context.Context) error {
	req := kmsg.NewPtrSyncGroupRequest()
	req.Group, req.MemberID, req.InstanceID, req.Generation = m.group, m.id, m.instance, m.generation
	req.ProtocolType, req.Protocol = kmsg.StringPtr("consumer"), kmsg.StringPtr("range")
	a := kmsg.NewSyncGroupRequestGroupAssignment()
	a.MemberID, a.MemberAssignment = m.id, []byte("x")
	req.GroupAssignment = append(req.GroupAssignment, a)
	for {
		res, err := req.RequestWith(ctx, m.cl)
		if err != nil {
			if ctx.Err() == nil { // it is tried again until somebody answers
				time.Sleep(300 * time.Millisecond)
				continue
			}
			return err
		}
		return kerr.ErrorForCode(res.ErrorCode)
	}
}
