package unreachable_test

import (
	"slices"
	"testing"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/lifecycle/unreachable"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/reach"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// fixture is an Evaluator on broker 1 of four brokers, three of them voters. Its commands are applied to the
// metadata image.
type fixture struct {
	t *testing.T
	unreachable.Evaluator
	unreachable.Input
	links map[kafka.BrokerID][]reach.Link
	heirs []kafka.BrokerID
	// frozen is the broker that sends no heartbeats, or 0 for none.
	frozen kafka.BrokerID
}

func newFixture(t *testing.T) *fixture {
	image, _, err := meta.Empty().Apply(1, controller.Found(kafka.ClusterID{1}, meta.FeatureLevelMax))
	if err != nil {
		t.Fatal(err)
	}
	c := &fixture{t: t, Input: unreachable.Input{Image: image, Now: time.Unix(1e9, 0), MaxReportAge: time.Second}}
	for id := kafka.BrokerID(1); id <= 4; id++ {
		c.do(controller.RegisterBroker{ID: id, Incarnation: kafka.UUID{byte(id)}, Starts: 1, Directories: []kafka.DirectoryID{{byte(id)}},
			Endpoints: []meta.Endpoint{{Listener: "PLAINTEXT", Host: "h", Port: int32(id)}}, PreviousEpoch: -1,
			Features: meta.FeatureLevelMax})
		c.do(controller.Heartbeat{Broker: id, Epoch: c.Image.Broker(id).Epoch, Applied: c.Image.Offset()})
	}
	return c
}

func (c *fixture) do(command controller.Command) {
	c.t.Helper()
	in := controller.Inputs{NewID: func() kafka.UUID { return kafka.UUID{9} }, Config: config.Default()}
	records, _, err := controller.Decide(c.Image, in, command)
	if err == nil {
		c.Image, _, err = c.Image.Apply(c.Image.Offset()+1, records)
	}
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *fixture) fence(id kafka.BrokerID) {
	c.do(controller.FenceBroker{Broker: id, Epoch: c.Image.Broker(id).Epoch})
}

func (c *fixture) pass(d time.Duration) {
	for end := c.Now.Add(d); c.Now.Before(end); c.Now = c.Now.Add(time.Second / 4) {
		for _, b := range c.Image.Brokers() {
			if b.ID != c.frozen {
				c.AddReport(b.ID, unreachable.Report{Epoch: b.Epoch, At: c.Now, Links: slices.Clone(c.links[b.ID])})
			}
		}
		if note := c.MetadataUpdate(c.Input); note != nil {
			c.do(note)
		}
		c.heirs = append(c.heirs, c.Successors(c.Input, 1, []kafka.BrokerID{1, 2, 3})...)
		c.Yields.Refresh(c.Input)
	}
}

func (c *fixture) wantNoted(n int) {
	c.t.Helper()
	if got := c.Image.BrokenPeerLinks(); len(got) != n {
		c.t.Fatalf("noted: %v, want %d", got, n)
	}
}

func links(from kafka.BrokerID, s reach.State, to ...kafka.BrokerID) (list []reach.Link) {
	for _, id := range to {
		list = append(list, reach.Link{From: from, To: id, State: s})
	}
	return list
}

type reports = map[kafka.BrokerID][]reach.Link

func TestJudge_NotesWhatLasts(t *testing.T) {
	c := newFixture(t)
	broken := reports{4: links(4, reach.NoConnection, 2, 3)}
	for range 3 {
		c.links = broken
		c.pass(2 * time.Second)
		c.links = nil
		c.pass(time.Second)
		c.wantNoted(0)
	}
	c.links = broken
	c.pass(4 * time.Second)
	c.wantNoted(2)
	if got := c.CutOff(c.Input); !slices.Equal(got, []kafka.BrokerID{4}) {
		t.Errorf("cut off: %v", got)
	}
	c.links, c.Evaluator = nil, unreachable.Evaluator{}
	c.pass(4 * time.Second)
	c.wantNoted(2)
	if got := c.CutOff(c.Input); got != nil {
		t.Errorf("cut off by the note alone: %v", got)
	}
	c.pass(2 * time.Second)
	c.wantNoted(0)
}

func TestJudge_NotesNoDoubtNoHearsayAndNobodyWhoIsDown(t *testing.T) {
	c := newFixture(t)
	c.fence(4)
	c.frozen = 4
	c.links = reports{1: links(2, reach.NoConnection, 3), 2: links(2, reach.Unverified, 3), 3: links(3, reach.NoConnection, 4)}
	c.pass(time.Minute)
	c.wantNoted(0)
}

// With a long session timeout, a frozen broker stays unfenced for a while. That must not cause a controller
// handover, because each new controller restarts the session.
func TestJudge_AFrozenBrokerBreaksNoLink(t *testing.T) {
	c := newFixture(t)
	c.frozen, c.links = 4, reports{1: links(1, reach.NoConnection, 4), 2: links(2, reach.NoConnection, 4)}
	c.pass(15 * time.Second)
	c.wantNoted(0)
	if len(c.heirs) > 0 {
		t.Errorf("the role goes to %v", c.heirs)
	}
}

func TestJudge_ABrokerThatIsFencedAgainAndAgainIsCutOff(t *testing.T) {
	c := newFixture(t)
	c.links = reports{2: links(2, reach.NoConnection, 4), 3: links(3, reach.NoConnection, 4)}
	for range 2 {
		c.frozen = 0
		c.do(controller.Heartbeat{Broker: 4, Epoch: c.Image.Broker(4).Epoch, Applied: c.Image.Offset()})
		c.pass(time.Second)
		c.frozen = 4
		c.fence(4)
		c.pass(3 * time.Second)
	}
	if got := c.CutOff(c.Input); !slices.Equal(got, []kafka.BrokerID{4}) {
		t.Errorf("cut off: %v", got)
	}
}

func TestJudge_Heirs(t *testing.T) {
	lost := links(1, reach.NoConnection, 4)
	for name, x := range map[string]struct {
		links reports
		want  []kafka.BrokerID
	}{
		"one reaches it": {reports{1: lost, 2: links(2, reach.Unverified, 4), 3: links(3, reach.Healthy, 4)}, []kafka.BrokerID{3}},
		"nobody does":    {reports{1: lost, 2: links(2, reach.Unverified, 4), 3: links(3, reach.NoConnection, 4)}, nil},
		"it misses another instead": {reports{1: lost, 2: links(2, reach.Healthy, 4),
			3: slices.Concat(links(3, reach.Healthy, 4), links(3, reach.NoConnection, 2))}, nil},
	} {
		c := newFixture(t)
		c.fence(4)
		c.frozen, c.links = 4, x.links
		c.pass(5 * time.Second)
		if !slices.Equal(c.heirs, x.want) {
			t.Errorf("%s: heirs %v, want %v", name, c.heirs, x.want)
		}
	}
}

// Only leaderships that the leader has yielded move. A leader that refuses to yield its first partitions is still
// asked about the rest.
func TestYields_OnlyWhatWasYieldedMoves(t *testing.T) {
	const partitions, held = 3 * unreachable.MaxYieldRequests, unreachable.MaxYieldRequests + 1
	c := newFixture(t)
	topic := controller.NewTopic{Name: "a", Partitions: -1, ReplicationFactor: -1}
	for i := range kafka.PartitionIndex(partitions) {
		topic.Assignments = append(topic.Assignments, controller.Assignment{Partition: i, Brokers: []kafka.BrokerID{4, 2, 3}})
	}
	c.do(controller.CreateTopics{Topics: []controller.NewTopic{topic}})
	c.links = reports{4: links(4, reach.LosesLargePackets, 2, 3)}
	c.pass(4 * time.Second)
	for range 4 {
		var answers []unreachable.YieldReply
		for _, l := range c.Yields.NextRequests(4) {
			answers = append(answers, unreachable.YieldReply{Leadership: l, Refused: l.ID.Partition < held})
			// a reply from another broker must be ignored
			c.Yields.RecordReplies(c.Image, 2, []unreachable.YieldReply{{Leadership: l}})
		}
		c.Yields.RecordReplies(c.Image, 4, answers)
		if move := c.Yields.MoveCommand(c.Image); move != nil {
			c.do(move)
		}
		c.pass(time.Second)
	}
	for _, p := range c.Image.TopicByName("a").Partitions {
		if (p.Leader == 4) != (p.Index < held) {
			t.Errorf("broker %d leads partition %d", p.Leader, p.Index)
		}
	}
	if holds := c.Yields.Refusals(); len(holds) != 1 || len(holds[0].Partitions) != held {
		t.Errorf("holds: %v", holds)
	}
}

// The controller role does not move as soon as a frozen broker returns. A newly started voter knows of no broken
// peer link, and the controller needs a few seconds to see that its own link works again.
func TestJudge_ABrokerThatReturnsCostsTheControllerNothing(t *testing.T) {
	c := newFixture(t)
	c.frozen, c.links = 4, reports{1: links(1, reach.NoConnection, 4)}
	c.pass(15 * time.Second)
	c.frozen, c.heirs = 0, nil
	if c.pass(2500 * time.Millisecond); len(c.heirs) > 0 {
		t.Errorf("the role goes to %v at once", c.heirs)
	}
	if c.pass(15 * time.Second); len(c.heirs) == 0 {
		t.Error("the role stays, though the link does not work again")
	}
}
