package sim

import (
	"reflect"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/lifecycle"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/cluster/walltime"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// expireEvery is how often retention looks, where the world has an operator.
const expireEvery = 250 * time.Millisecond

// state tells the controller what the file says, while the metadata does not.
func (n *node) state() {
	image := n.quorum.Image()
	if n.epoch < 0 || n.stating || image == n.stated {
		return
	}
	if !policy.Due(n.file, n.id, image) {
		n.stated = image
		return
	}
	n.stating = true
	command := controller.StateDefaults{Broker: n.id, Epoch: n.epoch, Values: n.file.Stated()}
	n.submit(command, func(controller.Reply, error) { n.stating = false })
}

// policyOf is what this broker goes by for a topic.
func (n *node) policyOf(image *meta.Image, all *config.Broker, t *meta.Topic) config.Topic {
	if n.w.plant.ownFile {
		own := n.file.InForce(image.Config(meta.ClusterResource()), image.Config(meta.BrokerResource(n.id)))
		settings, _ := own.TopicInForce(t.Configs) // a doubt holds deletion
		return settings
	}
	settings, _ := policy.InForce(all, t) // a doubt shows in the limits
	return settings
}

// settingsCache saves working out a broker's settings for metadata that has changed only partitions.
type settingsCache struct {
	defaults policy.Defaults
	dynamic  [2]map[string]string
	level    meta.FeatureLevel
	settings *config.Broker
}

func (c *settingsCache) at(n *node, image *meta.Image) *config.Broker {
	now := settingsCache{policy.Read(image),
		[2]map[string]string{image.Config(meta.ClusterResource()), image.Config(meta.BrokerResource(n.id))},
		image.FeatureLevel(), c.settings}
	if !reflect.DeepEqual(*c, now) {
		now.settings = policy.Settings(n.file, n.id, image)
		*c = now
	}
	return c.settings
}

// timed is the answer to a heartbeat, with the time of the cluster where that is known.
type timed struct {
	lifecycle.Heard
	median *walltime.Median
}

// median takes what a broker's clock says, where the quorum is led. Without an operator, any
// number of clocks jump and nothing goes by them.
func (n *node) median(from kafka.BrokerID, reading walltime.Reading) *walltime.Median {
	if !n.w.plan.isOperated() || n.quorum.Leader() != n.id {
		return nil
	}
	var live []kafka.BrokerID
	for _, b := range n.quorum.Image().Brokers() {
		if b.IsLive() {
			live = append(live, b.ID)
		}
	}
	n.readings.Note(from, reading, n.w.moment())
	if m, ok := n.readings.Median(live, len(n.quorum.Describe().Voters), sessionTimeout, n.w.moment()); ok {
		return &m
	}
	return nil
}

// askTime is what a start does before it opens logs: it hears another broker's time, which counts until there is a median.
// It reports false where a clock is behind and nobody is there to ask. A real start waits for a session, and then warns that
// it goes by its own clock: what it dates so may expire early, and nobody promises otherwise.
func (n *node) askTime() bool {
	for _, m := range n.w.nodes {
		if m != n && m.running && n.w.plan.isOperated() {
			n.time.HeardOne(m.time.Stamp(m.clock.Now()), n.clock.Now())
			return true
		}
	}
	return n.skew >= 0 || n.runs.last.Time > 0 && n.skew == -clockOffBy || !n.w.plan.isOperated()
}

// expire is a pass of retention: it fixes the time, finds what is due, has the settings confirmed, asks the groups, and deletes.
func (n *node) expire() {
	at, err := n.time.Now()
	if n.w.plant.ownClock {
		at, err = kafka.Timestamp(n.clock.Now().UnixMilli()), nil
	}
	if err != nil {
		return
	}
	due, named := n.maintain(at)
	if len(due)+len(named) == 0 {
		return
	}
	n.clear(at, named, func(c clearance) {
		for _, x := range due {
			x.r.expire(c, x.below)
		}
		for _, r := range named {
			r.heed(c)
		}
	})
}

// expiring is a replica whose records below an offset are due, by settings that are not confirmed yet.
type expiring struct {
	r     *replica
	below kafka.Offset
}

// maintain also returns the leaders whose topic names groups.
func (n *node) maintain(at kafka.Timestamp) (due []expiring, named []*replica) {
	for _, r := range n.order {
		if n.w.plant.keepSegments && !r.p.Offsets().Leading {
			continue
		}
		done, err := r.p.Maintain(at)
		n.mayNotFail(r, err)
		// A producer's last batches stay: a replica that has never seen one would store its retry.
		if old := n.w.check.beyondRetries(r.id); done.Due > 0 && old > 0 {
			due = append(due, expiring{r, min(done.Due, n.w.check.historyOf(r.id).spans[old-1].end)})
		}
		if _, asks := r.p.Question(); asks {
			named = append(named, r)
		}
	}
	return due, named
}

func (r *replica) expire(c clearance, below kafka.Offset) {
	if !r.isOpen() {
		return
	}
	w := r.n.w
	w.check.unread.raises(r, c.began, func() (failed bool) {
		done, err := r.p.Expire(c.confirmed, below, c.releases[r].released)
		r.n.mayNotFail(r, err)
		w.result.Faults["segment expired"] += len(done.Deleted)
		return err != nil
	})
}

// neededBy is how much metadata a broker has to have before it deletes. As in broker.Confirmer, one with a full disk does not
// wait to hear that a topic is deleted.
func (n *node) neededBy(c controller.Confirmation) kafka.Offset {
	if !n.dir.Full() {
		return c.Committed
	}
	if !isPaused(n.w.check.newest) {
		n.w.check.retention.allow()
	}
	return c.Settings
}

func (n *node) mayNotFail(r *replica, err error) {
	if err != nil && !n.disk.Crashed() && !n.w.mayFail(n, err) {
		n.w.find("retention of %s fails: %v", r, err)
	}
}
