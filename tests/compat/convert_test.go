//go:build rig

package compat_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/rig"
)

// These values of a request's Op field select the consumer group protocol.
const (
	classicProtocol = ""
	newProtocol     = "new-protocol"
)

// A live group is converted to KIP-848 and back, member by member, while the brokers are killed in turn. The topic
// is written in transactions. The members must receive every committed value and no other, and must not receive a
// value again after its offset commit has succeeded.
func TestNewGroupProtocol(t *testing.T) {
	for _, name := range []string{"franz-go", "confluent-kafka (Python)", "Apache Kafka Java client"} {
		if c := clientCalled(name); c.chosen() {
			t.Run(c.name, func(t *testing.T) {
				t.Parallel()
				p := install(t, c)
				s := p.open(t)
				info, err := s.ask(request{Verb: "info"}, time.Minute)
				if err := errors.Join(err, s.in.Close()); err != nil || len(info) == 0 {
					t.Fatalf("%s says nothing of itself: %v", c.name, err)
				}
				b := bench{client: c, version: info[0].Value}
				b.feature(t, "KIP-848 a live group is converted and back", func(t *testing.T) error { return converts(t, p) })
			})
		}
	}
}

// conversion is a consumer group whose members are replaced one by one to change the group protocol.
type conversion struct {
	*trial
	program  program
	group    string
	cl       *kgo.Client
	members  []*converted // oldest member first
	read     []entry
	failures int // number of failed polls and commits
}

// converted is a member of the group that is being converted.
type converted struct {
	*session
	held    []int32
	pending []int // pending has the indexes in conversion.read of the records that the member has read since its last commit.
	leaving bool
}

func converts(t *testing.T, p program) error {
	stand := cluster.Run(t, cluster.Options{Target: rig.DefaultTarget(t), Brokers: brokers(), Dir: rig.TempDir(t), Set: quickGroups})
	watch := watchCluster(t, stand)
	defer watch.End()
	addr, topic := stand.Addr(), topicName("convert")
	if err := stand.CreateTopics(rig.Topic{Name: topic, Partitions: groupPartitions, Replicas: rig.DefaultReplicas}); err != nil {
		return err
	}
	c := &conversion{program: p, group: topicName("convert"), cl: rig.NewClient(t, addr)}
	c.trial = newTrial(t, addr, topic, c.listen)
	c.fed = feed(t, abortingSender(t, addr, topic))
	if err := inTurn(c.join(classicProtocol), c.works("classic")); err != nil {
		return err
	}
	c.kills = killInTurn(t, stand, watch)
	defer c.kills.stop()
	for range rig.Rounds(t, 1, 4) {
		err := inTurn(
			// The group has members of both protocols.
			c.join(newProtocol), c.works("consumer"), c.nextKill, c.works("consumer"),
			// The group has only KIP-848 members.
			c.join(newProtocol), c.leave, c.works("consumer"), c.nextKill, c.works("consumer"),
			c.join(classicProtocol), c.leave, c.works("consumer"), c.leave, c.works("classic"), c.nextKill, c.works("classic"))
		if err != nil {
			return err
		}
	}
	c.fed.stop()
	c.kills.stop()
	if err := c.await("the last values are read", func() bool { return hasTurn(c.read, c.fed.count()-1) }); err != nil {
		return err
	}
	if err := errors.Join(c.leave(), c.settle()); err != nil {
		return err
	}
	return c.verdict(p.client.name+" reads committed records in a group that is converted to KIP-848 and back",
		fmt.Sprintf("%d polls or commits failed, %d values came again after that", c.failures, len(c.read)-c.fed.count()*keys), c.read)
}

// abortingSender returns a function that writes records in a transaction. Every third transaction is aborted, and
// its records are written again.
func abortingSender(t *testing.T, addr, topic string) func(context.Context, []*kgo.Record) error {
	cl, n := rig.NewClient(t, addr, kgo.TransactionalID(topic), kgo.DefaultProduceTopic(topic), kgo.Dialer(dialToRetry)), 0
	return func(ctx context.Context, records []*kgo.Record) error {
		for {
			n++
			if err := cl.BeginTransaction(); err != nil {
				return err
			}
			var copies []*kgo.Record
			for _, r := range records {
				copies = append(copies, kgo.KeySliceRecord(r.Key, r.Value))
			}
			commit := cl.ProduceSync(ctx, copies...).FirstErr() == nil && n%3 != 0
			if err := cl.EndTransaction(ctx, kgo.TransactionEndTry(commit)); err != nil || commit {
				return err
			}
		}
	}
}

// dialToRetry reports a refused connection as a closed connection, after which franz-go always retries. Otherwise
// franz-go gives up on a commit, leaving the outcome unknown, when it asks the same dead broker for the coordinator
// twice.
func dialToRetry(ctx context.Context, network, addr string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, addr)
	if errors.Is(err, syscall.ECONNREFUSED) {
		return nil, io.EOF
	}
	return conn, err
}

// join returns a test step that starts a group member with the given protocol.
func (c *conversion) join(protocol string) func() error {
	return func() error {
		m := &converted{session: c.program.open(c.t)}
		c.members = append(c.members, m)
		return m.send(request{Verb: "group", Addr: c.addr, Topic: c.topic, Group: c.group, Op: protocol, Mode: "committed"})
	}
}

// leave shuts the oldest member down cleanly and waits until it has exited.
func (c *conversion) leave() error {
	m := c.members[0]
	m.leaving = true
	if err := m.in.Close(); err != nil {
		return err
	}
	return c.await("a member has left", func() bool { return !slices.Contains(c.members, m) })
}

// works returns a test step that waits until the group has the type `kind` and its members share the partitions
// evenly and read new values.
func (c *conversion) works(kind string) func() error {
	return func() error {
		turn := c.fed.count() + 1
		return c.await(fmt.Sprintf("%d members read in a group of type %s", len(c.members), kind), func() bool {
			var held []int32
			for _, m := range c.members {
				if len(m.held) != groupPartitions/len(c.members) {
					return false
				}
				held = append(held, m.held...)
			}
			slices.Sort(held)
			return len(slices.Compact(held)) == groupPartitions && hasTurn(c.read, turn) && groupType(c.cl, c.group) == kind
		})
	}
}

// listen processes the pending events of all member processes.
func (c *conversion) listen() error {
	for _, m := range slices.Clone(c.members) {
		if err := c.listenTo(m); err != nil {
			return err
		}
	}
	return nil
}

func (c *conversion) listenTo(m *converted) error {
	for {
		var e event
		open := true
		select {
		case e, open = <-m.events:
		default:
			return nil
		}
		switch {
		case !open && m.leaving:
			c.members = slices.DeleteFunc(c.members, func(other *converted) bool { return other == m })
			return nil
		case !open:
			return fmt.Errorf("a member ended: %s", tail(m.errs.String()))
		case e.Event == "end" && (e.Error != "" || !m.leaving):
			return fmt.Errorf("a member stopped: %s%s", e.Error, e.Unsupported)
		case e.Event == "assigned":
			m.held = e.Partitions
		case e.Event == "record":
			m.pending = append(m.pending, len(c.read))
			c.read = append(c.read, entry{position: position{e.Partition, e.Offset}, value: e.Value, tentative: true})
		case e.Event == "committed":
			for _, i := range m.pending {
				c.read[i].tentative = false
			}
			m.pending = nil
		case e.Event == "failed":
			c.t.Logf("%s: a member goes on after: %s", time.Now().Format("15:04:05.000"), e.Error)
			c.failures++
			m.pending = nil
		}
	}
}

// groupType returns "classic" or "consumer", or "" if no broker currently lists the group.
func groupType(cl *kgo.Client, group string) string {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	for _, shard := range cl.RequestSharded(ctx, kmsg.NewPtrListGroupsRequest()) {
		if listed, ok := shard.Resp.(*kmsg.ListGroupsResponse); ok && shard.Err == nil {
			for _, g := range listed.Groups {
				if g.Group == group {
					return strings.ToLower(g.GroupType)
				}
			}
		}
	}
	return ""
}
