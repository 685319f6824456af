package lifecycle_test

import (
	"slices"
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/lifecycle"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// registered is a cluster in which brokers 2 and 1 are let in, and the epoch of 1.
func registered(t *testing.T) (*meta.Image, kafka.BrokerEpoch) {
	t.Helper()
	image, _, err := meta.Empty().Apply(1, controller.Found(kafka.ClusterID{1}, meta.FeatureLevelMax))
	do := func(c controller.Command) {
		var records []meta.Record
		if err == nil {
			records, _, err = controller.Decide(image, controller.Inputs{NewID: func() kafka.UUID { return kafka.UUID{9} }}, c)
		}
		if err == nil {
			image, _, err = image.Apply(image.Offset()+1, records)
		}
	}
	for _, id := range []kafka.BrokerID{2, 1} {
		do(controller.RegisterBroker{ID: id, Incarnation: kafka.UUID{byte(id)}, Starts: 1, Directories: []kafka.DirectoryID{{byte(id)}}, PreviousEpoch: -1, Features: meta.FeatureLevelMax,
			Endpoints: []meta.Endpoint{{Listener: "PLAINTEXT", Host: "h", Port: 1}}})
		do(controller.Heartbeat{Broker: id, Epoch: kafka.BrokerEpoch(image.Offset()), Applied: image.Offset()})
	}
	if err != nil || image.Broker(1) == nil || image.Broker(1).Fenced {
		t.Fatalf("broker 1 is not let in: %v", err)
	}
	return image, image.Broker(1).Epoch
}

// TestWitness_TakesBackWhatWasWrong: broker 1 leads the quorum and seems to have died.
// The member of the quorum is told once it is seen, and told that it lives when it has
// answered a question that was asked after that, and not before.
func TestWitness_TakesBackWhatWasWrong(t *testing.T) {
	image, epoch := registered(t)
	one := []kafka.BrokerID{1}
	var w lifecycle.Witness
	tell := func(leader kafka.BrokerID, wantGone, wantBack []kafka.BrokerID) {
		t.Helper()
		if gone, back := w.Tell(leader); !slices.Equal(gone, wantGone) || !slices.Equal(back, wantBack) {
			t.Errorf("leader %d: %v are gone, %v are back; want %v and %v", leader, gone, back, wantGone, wantBack)
		}
	}
	w.Saw(1, epoch)
	early := w.Questions()
	tell(1, one, nil)
	tell(kafka.NoBroker, nil, nil)
	w.Saw(1, epoch) // it is refused once more: the first question says nothing about that
	w.Answered(early[0], epoch)
	tell(1, one, nil)
	if got := w.Reports(image, kafka.NoBroker); len(got) != 1 || len(w.Questions()) != 1 {
		t.Errorf("an answer to an earlier question counts: reports %v, questions %v", got, w.Questions())
	}
	w.Answered(w.Questions()[0], epoch)
	tell(kafka.NoBroker, nil, one)
	tell(1, nil, nil)
	if got := w.Reports(image, 1); len(got) != 0 || len(w.Questions()) != 0 {
		t.Errorf("it lives, and there is left: reports %v, questions %v", got, w.Questions())
	}
}

// TestWitness_AnotherIncarnationAnswers: the node may lead again, and the incarnation that
// the metadata knows is still dead.
func TestWitness_AnotherIncarnationAnswers(t *testing.T) {
	image, epoch := registered(t)
	var w lifecycle.Witness
	w.Saw(1, epoch)
	w.Tell(1)
	w.Answered(w.Questions()[0], -1)
	if gone, back := w.Tell(1); len(gone) != 0 || len(back) != 1 {
		t.Errorf("a new process may lead: %v are gone, %v are back", gone, back)
	}
	want := lifecycle.Report{Broker: 1, Epoch: epoch}
	if got := w.Reports(image, 2); len(got) != 1 || got[0] != want {
		t.Errorf("reports %v, want %v", got, want)
	}
	w.Reported(want, lifecycle.ErrAlive)
	if got := w.Reports(image, 2); len(got) != 0 {
		t.Errorf("the leader has found it alive, and it is reported: %v", got)
	}
}

// TestWitness_OfWhoIsGone: a real death is reported until the metadata shows it.
func TestWitness_OfWhoIsGone(t *testing.T) {
	image, epoch := registered(t)
	var w lifecycle.Witness
	w.Saw(1, epoch)
	for _, leader := range []kafka.BrokerID{kafka.NoBroker, 2, 3} {
		if got := w.Reports(image, leader); len(got) != 1 {
			t.Errorf("leader %d is told %v", leader, got)
		}
	}
	records, _, err := controller.Decide(image, controller.Inputs{}, controller.FenceBroker{Broker: 1, Epoch: epoch})
	if err == nil {
		image, _, err = image.Apply(image.Offset()+1, records)
	}
	if got := w.Reports(image, 3); err != nil || len(got) != 0 || len(w.Questions()) != 0 {
		t.Errorf("it is fenced: %v, reports %v, questions %v", err, got, w.Questions())
	}
}
