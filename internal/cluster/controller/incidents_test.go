package controller_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// asAlice runs a command with the principal User:alice attached, as the API layer would.
func (w *world) asAlice(c controller.Command) {
	w.t.Helper()
	w.mustDo(controller.WithPrincipal(c, "User:alice"))
}

// wantIncident checks that the loss ledger's newest incident has the given number and contains each of `parts`.
func (w *world) wantIncident(number int64, parts ...string) {
	w.t.Helper()
	all := w.image.Incidents()
	if w.image.LastIncident() != number {
		w.t.Fatalf("want %d incidents: %v", number, all)
	}
	for _, part := range parts {
		if newest := all[len(all)-1].String(); !strings.Contains(newest, part) {
			w.t.Errorf("%s\nlacks %s", newest, part)
		}
	}
}

func TestIncidents_OneForAllTopicsOfARequest(t *testing.T) {
	w := newWorld(t, 1)
	var made []controller.NewTopic
	names := []controller.TopicRef{{Name: "never"}}
	for n := range meta.RingSize + 1 {
		made = append(made, topic(fmt.Sprint("t", n), 2, 1))
		names = append(names, controller.TopicRef{Name: fmt.Sprint("t", n)})
	}
	w.mustDo(create(made...))
	if _, err := w.do(controller.DeleteTopics{Topics: names[:1]}); err != nil {
		t.Fatal(err)
	}
	w.wantIncident(0) // nothing was deleted
	w.asAlice(controller.DeleteTopics{Topics: names[1:]})
	w.wantIncident(1, `topic-deleted at 1000 by "User:alice": "501 topics in one request", 1002 partitions [t0 t1 `)
}

// Replacing the directory of a sole replica is not yet a loss. Forcing recovery on it is recorded as a loss, but
// one that needs no further acceptance.
func TestIncidents_ASingleCopyIsGone(t *testing.T) {
	w := newWorld(t, 1)
	w.mustDo(create(topic("orders", 2, 1)))
	w.join(registration(1, 2))
	w.wantIncident(0) // a plain restart is not an incident
	wiped := registration(1, 3)
	wiped.Directories = []kafka.DirectoryID{directory(77)}
	w.join(wiped)
	w.wantIncident(1, "directory-replaced", "2 partitions [orders-0 orders-1]")

	p := w.first("orders")
	force := controller.ForceRecovery{TopicID: p.TopicID, Broker: 1, Reason: "burnt", ValidateOnly: true, Reports: []controller.LogReport{
		{TopicID: p.TopicID, Broker: 1, BrokerEpoch: w.epoch(1), Directory: directory(77), LeaderEpoch: p.LeaderEpoch, LastEpoch: -1}}}
	w.asAlice(force)
	w.wantIncident(1)
	force.ValidateOnly = false
	w.asAlice(force)
	w.wantIncident(2, `recovery-forced at 1000 by "User:alice": "burnt", 1 partitions [orders-0 from offset 0]`)
	if n := w.image.OpenLosses(); n != 0 {
		t.Errorf("%d open losses, though an operator has decided", n)
	}
}

func TestIncidents_ReportedAndAccepted(t *testing.T) {
	w := newWorld(t, 1)
	w.mustDo(create(topic("orders", 2, 1)))
	id := kafka.TopicIDPartition{TopicID: w.first("orders").TopicID}
	report := controller.ReportLost{Broker: 1, Epoch: w.epoch(1), Short: []controller.ShortReplica{
		{ID: id, Missing: controller.Span{From: 5, To: 9}},
		{ID: kafka.TopicIDPartition{TopicID: id.TopicID, Partition: 1}, Missing: controller.Span{From: 3, To: -1}, Cached: true},
		{ID: kafka.TopicIDPartition{TopicID: kafka.TopicID{7}}}}}
	w.mustDo(report)
	w.mustDo(report) // a retry after a lost response
	w.wantIncident(2, "page-cache-lost", "[orders-1 from offset 3]")
	for _, c := range []controller.AcceptLosses{{Numbers: []int64{1, 3}}, {Numbers: []int64{1}, Reason: strings.Repeat("x", 129)}} {
		if _, err := w.do(c); !errors.Is(err, kafka.ErrInvalidRequest) || w.image.OpenLosses() != 1 {
			t.Errorf("%+v: %v, %d open", c, err, w.image.OpenLosses())
		}
	}
	w.asAlice(controller.AcceptLosses{Numbers: []int64{1, 2, 1}, Reason: "replayed"})
	w.mustDo(controller.AcceptLosses{Numbers: []int64{1}, Reason: "later"})
	want := `[orders-0 offsets 5 to 8] accepted at 1000 by "User:alice": "replayed"`
	if got := w.image.Losses()[0].String(); !strings.HasSuffix(got, want) || w.image.OpenLosses() != 0 {
		t.Errorf("%s, %d open", got, w.image.OpenLosses())
	}
}

// Any setting change that makes a topic's policy delete more is recorded in the loss ledger. A change that retains
// more is not.
func TestIncidents_APolicyThatDeletesMore(t *testing.T) {
	w := newWorld(t, 2)
	state := func(id int, retention string) {
		w.mustDo(controller.StateDefaults{Broker: kafka.BrokerID(id), Epoch: w.epoch(id),
			Values: map[string]string{"log.retention.ms": retention}})
	}
	state(1, "9000")
	state(2, "8000")
	w.mustDo(create(topic("a", 2, 1), topic("b", 3, 1), topic("own", 1, 1, "retention.ms", "5")))
	set := func(r meta.Resource, key, value string) controller.AlterConfigs {
		return change(r, controller.ConfigSet, key, value)
	}
	w.asAlice(set(meta.TopicResource("own"), "retention.ms", "-1"))
	w.asAlice(set(meta.TopicResource("a"), "max.message.bytes", "5000"))
	check := set(meta.TopicResource("a"), "retention.ms", "1")
	check.ValidateOnly = true
	w.asAlice(check)
	w.wantIncident(0)

	state(1, "7000")
	w.wantIncident(1, `policy-shortened at 1000 by "": "2 topics: retention.ms from 9000 to 8000", 5 partitions [a b]`)
	w.asAlice(set(meta.ClusterResource(), "log.retention.ms", "6000"))
	w.wantIncident(2, `by "User:alice": "2 topics: retention.ms from 8000 to 6000"`)
	w.asAlice(change(meta.TopicResource("own"), controller.ConfigDelete, "retention.ms", ""))
	w.wantIncident(3, `by "User:alice": "retention.ms from -1 to 6000", 1 partitions [own]`)
	w.asAlice(set(meta.TopicResource("b"), "cleanup.policy", "compact"))
	w.wantIncident(4, "cleanup.policy from delete to compact")
}
