package controller

import (
	"cmp"
	"fmt"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

// MarkBrokers is the command that atomically marks brokers for draining or decommissioning; the reassignment
// planner then moves the replicas. The stage meta.Staying cancels a drain or decommission, even a finished one, so
// that the broker's data directory may register again.
type MarkBrokers struct {
	Brokers []kafka.BrokerID `json:"Brokers"`
	Stage   meta.Stage       `json:"Stage"`
}

// NoteRetained is the command that records whether a leaving broker has the files of removed replicas. While it has, its
// decommission does not unregister it. The command does nothing if the broker is not leaving.
type NoteRetained struct {
	Broker  kafka.BrokerID `json:"Broker"`
	Retains bool           `json:"Retains"`
}

func (c NoteRetained) decide(d *decision) (Reply, error) {
	if next := d.image.DepartureOf(c.Broker); next.Stage == meta.Leaving && next.Retains != c.Retains {
		next.Retains = c.Retains
		d.emit(&next)
	}
	return Reply{}, nil
}

// SetBalancing is the command that starts or stops the rebalancing of replicas across brokers.
type SetBalancing struct {
	On bool `json:"On"`
}

func (c SetBalancing) decide(d *decision) (Reply, error) {
	if c.On != d.image.IsBalancing() {
		d.emit(&meta.Balancing{On: c.On})
	}
	return Reply{}, nil
}

func (c MarkBrokers) decide(d *decision) (Reply, error) {
	if len(c.Brokers) == 0 || c.Stage > meta.Leaving {
		return Reply{}, refuse(kafka.ErrInvalidRequest, "name at least one broker, and what is to become of it")
	}
	for _, id := range slices.Compact(slices.Sorted(slices.Values(c.Brokers))) {
		if err := c.mark(d, id); err != nil {
			return Reply{}, err
		}
	}
	if c.Stage == meta.Staying || len(d.records) == 0 {
		return Reply{}, nil
	}
	if err := cmp.Or(c.checkStaying(d.image), c.checkVotes(d.image)); err != nil {
		return Reply{}, err
	}
	return Reply{}, nil
}

func (c MarkBrokers) mark(d *decision, id kafka.BrokerID) *Error {
	b, old := d.image.Broker(id), d.image.DepartureOf(id)
	switch {
	case b == nil && len(old.Retired) == 0:
		return refuse(kafka.ErrBrokerIDNotRegistered, "the cluster has no broker %d: `holdfast cluster info` lists its brokers", id)
	case b == nil && c.Stage == meta.Staying:
		d.emit(&meta.Departure{Broker: id})
	case b == nil: // The broker is already decommissioned.
	case c.Stage == meta.Draining && !b.Role.HoldsPartitions():
		return refuse(kafka.ErrInvalidRequest, "%d runs with process.roles=%s, and holds no partitions", id, b.Role)
	case c.Stage > old.Stage, c.Stage == meta.Staying && old.Stage != meta.Staying:
		d.emit(&meta.Departure{Broker: id, Stage: c.Stage, Retired: old.Retired})
	}
	return nil
}

// checkStaying rejects the command if fewer brokers would remain than some partition has replicas. It also checks
// brokers that were marked earlier, because their drain may need a broker that is still empty.
func (c MarkBrokers) checkStaying(image *meta.Image) *Error {
	goes := func(id kafka.BrokerID) bool {
		return slices.Contains(c.Brokers, id) || image.DepartureOf(id).Stage != meta.Staying
	}
	staying := len(slices.DeleteFunc(image.Hosts(), func(b *meta.Broker) bool { return goes(b.ID) }))
	if staying == 0 {
		return refuse(kafka.ErrPolicyViolation, "no broker would stay: start another one first")
	}
	for _, b := range slices.DeleteFunc(image.Hosts(), func(b *meta.Broker) bool { return !goes(b.ID) }) {
		for t, p := range image.Hosted(b.ID) {
			if target := p.Target(); len(target) > staying && slices.ContainsFunc(target, goes) {
				return refuse(kafka.ErrPolicyViolation, "%s has %s, and only %s would stay: keep more brokers, "+
					"or add one first%s",
					describeTopic(t), units.Plural(len(target), "replica"), units.Plural(staying, "broker"),
					c.alternativeHint(image, t, staying))
			}
		}
	}
	return nil
}

func describeTopic(t *meta.Topic) string {
	if t.Deleted != nil {
		return "the deleted topic " + t.PlainName()
	}
	return "topic " + t.Name
}

// alternativeHint returns a suggestion, for the error message, of how to proceed without adding a broker. Lowering
// the replication factor is the last resort, and is never suggested for an internal topic.
func (c MarkBrokers) alternativeHint(image *meta.Image, t *meta.Topic, staying int) string {
	if t.Deleted != nil {
		return ", or run `" + shell.Holdfast("topic purge", t.PlainName()).String() + "`"
	}
	for d := range image.Departures() {
		if d.Stage == meta.Draining && !slices.Contains(c.Brokers, d.Broker) {
			return fmt.Sprintf(". Broker %[1]d is drained, and does not count: `holdfast cluster drain %[1]d --cancel` ends that", d.Broker)
		}
	}
	if kafka.IsInternalTopic(t.Name) {
		return ""
	}
	return ". A lower replication factor would do, and is " +
		"less safe: `" + shell.Holdfast("topic alter", t.Name).With("-r", staying).String() + "`"
}

// checkVotes rejects a decommission that would leave no node with the controller role.
func (c MarkBrokers) checkVotes(image *meta.Image) *Error {
	stays := func(b *meta.Broker) bool {
		return b.Role.MayVote() && !slices.Contains(c.Brokers, b.ID) && image.DepartureOf(b.ID).Stage != meta.Leaving
	}
	if c.Stage != meta.Leaving || slices.ContainsFunc(image.Brokers(), stays) {
		return nil
	}
	return refuse(kafka.ErrPolicyViolation, "no controller would stay: start one with controller in its process.roles first")
}

// checkEmpty rejects unregistering a broker that still has replicas. The error counts replicas of deleted topics
// separately, because Kafka's tools do not show them.
func (d *decision) checkEmpty(id kafka.BrokerID) *Error {
	all, deleted := 0, 0
	d.hosted(id, func(t *meta.Topic, _ meta.Partition) { all, deleted = all+1, deleted+btoi(t.Deleted != nil) })
	switch {
	case deleted > 0:
		return refuse(kafka.ErrPolicyViolation,
			"broker %d has replicas of %s, %d of them of deleted topics: `%s` reassigns them all",
			id, units.Plural(all, "partition"), deleted, shell.Holdfast("cluster decommission", fmt.Sprint(id)))
	case all > 0:
		return refuse(kafka.ErrPolicyViolation, "broker %d has replicas of %s: reassign them first", id, units.Plural(all, "partition"))
	}
	return nil
}

// retirementRecords returns the records that remember a decommissioned broker's data directories after it is
// unregistered. Without them, a process supervisor could restart the broker, and it would be assigned replicas
// again.
func retirementRecords(image *meta.Image, b *meta.Broker) []meta.Record {
	d := image.DepartureOf(b.ID)
	if d.Stage != meta.Leaving {
		return nil
	}
	retired := slices.Concat(d.Retired, b.Directories)
	return []meta.Record{&meta.Departure{Broker: b.ID, Retired: retired[max(0, len(retired)-meta.FormerMax):]}}
}

// ErrDecommissioned is the error code for registering with a decommissioned data directory. No other registration
// failure uses this code.
const ErrDecommissioned = kafka.ErrBrokerIDNotRegistered

// checkRetired rejects the registration if one of the broker's data directories was decommissioned.
func (c RegisterBroker) checkRetired(image *meta.Image) error {
	retired := image.DepartureOf(c.ID).Retired
	if !slices.ContainsFunc(c.Directories, func(id kafka.DirectoryID) bool { return slices.Contains(retired, id) }) {
		return nil
	}
	return refuse(ErrDecommissioned, "broker %d was decommissioned with this data directory. To use it again, start it on "+
		"an empty directory, or run `%s --cancel` first", c.ID, shell.Holdfast("cluster decommission", fmt.Sprint(c.ID)))
}
