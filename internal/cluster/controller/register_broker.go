package controller

import (
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

func (c RegisterBroker) decide(d *decision) (Reply, error) {
	if err := c.validate(); err != nil {
		return Reply{}, err
	}
	if err := c.checkRetired(d.image); err != nil {
		return Reply{}, err
	}
	old := d.image.Broker(c.ID)
	if err := c.checkIdentity(d.image, old); err != nil {
		return Reply{}, err
	}
	if err := checkKnowsLevel(d.image, c.ID, c.Features); err != nil {
		return Reply{}, err
	}
	if err := c.checkRole(d); err != nil {
		return Reply{}, err
	}
	next := &meta.Broker{ID: c.ID, Epoch: meta.EpochOfEntry, Incarnation: c.Incarnation, Starts: c.Starts,
		Directories: slices.Clone(c.Directories), Endpoints: slices.Clone(c.Endpoints), Rack: c.Rack, Role: c.Role, Features: c.Features}
	if !c.Role.HoldsPartitions() {
		d.keepDefaultsOf(c.ID)
	}
	if old != nil && old.Incarnation == c.Incarnation {
		// The answer to an earlier registration was lost, or an address changed: the
		// same incarnation keeps its epoch and its leaderships.
		next.Epoch, next.Fenced, next.ShuttingDown, next.Former = old.Epoch, old.Fenced, old.ShuttingDown, old.Former
		if !sameRegistration(old, next) {
			d.putBroker(next)
		}
		return Reply{BrokerEpoch: old.Epoch}, nil
	}
	next.Fenced = !isOnlyBroker(d.image, c.ID)
	next.Former = d.formerDirectories(old, next)
	d.putBroker(next)
	c.forgetDemotion(d, old)
	how := stopUnclean
	switch {
	case old != nil && c.PreviousEpoch == old.Epoch:
		how = stopInOrder
	case c.CacheKept:
		how = stopKilled
	}
	d.restartPartitions(next, how)
	d.pinOffsetsDurability()
	return Reply{BrokerEpoch: meta.EpochOfEntry}, nil
}

// checkRole refuses a role that is unknown, or that would leave replicas behind.
func (c RegisterBroker) checkRole(d *decision) error {
	switch {
	case c.Role > kafka.RoleController:
		return refuse(kafka.ErrInvalidRegistration, "broker %d registers with the unknown role %d", c.ID, c.Role)
	case c.Role.HoldsPartitions():
		return nil
	}
	if held := d.image.LoadOf(c.ID).Replicas; held > 0 {
		return refuse(kafka.ErrInvalidRegistration, "broker %d holds replicas of %s and registers with "+
			"process.roles=controller: reassign its replicas to other brokers first, with process.roles=broker,controller",
			c.ID, units.Plural(held, "partition"))
	}
	return nil
}

func isOnlyBroker(image *meta.Image, id kafka.BrokerID) bool {
	for _, b := range image.Brokers() {
		if b.ID != id && !b.IsExpected() {
			return false
		}
	}
	return true
}

func (c RegisterBroker) validate() error {
	const code = kafka.ErrInvalidRegistration
	switch {
	case c.ID < 0:
		return refuse(code, "broker id %d is negative", c.ID)
	case c.Incarnation.IsZero() || c.Starts == 0:
		return refuse(code, "broker %d registers without an incarnation or start counter", c.ID)
	case len(c.Directories) == 0 || len(c.Directories) > 100:
		return refuse(code, "broker %d registers with %d data directories", c.ID, len(c.Directories))
	case len(c.Endpoints) == 0 || len(c.Endpoints) > 100:
		return refuse(code, "broker %d registers with %d listeners", c.ID, len(c.Endpoints))
	case len(c.Rack) > RegistrationTextMax:
		return refuse(code, "broker %d registers with a rack of %d bytes, at most %d", c.ID, len(c.Rack), RegistrationTextMax)
	}
	for n, id := range c.Directories {
		if id.IsZero() || slices.Contains(c.Directories[:n], id) {
			return refuse(code, "broker %d registers the directory %s", c.ID, id)
		}
	}
	for n, e := range c.Endpoints {
		same := func(x meta.Endpoint) bool { return x.Listener == e.Listener }
		if len(e.Listener) > RegistrationTextMax || len(e.Host) > RegistrationTextMax {
			return refuse(code, "broker %d registers a listener whose name or host has more than %d bytes", c.ID, RegistrationTextMax)
		}
		if e.Listener == "" || e.Host == "" || e.Port < 1 || e.Port > 65535 || slices.ContainsFunc(c.Endpoints[:n], same) {
			return refuse(code, "broker %d registers the listener %q at %q port %d", c.ID, clip(e.Listener), clip(e.Host), e.Port)
		}
	}
	return nil
}

// checkIdentity refuses copies. A directory belongs to one broker, and each of
// its starts has a larger number than the one before, made durable before it
// registers: a number that does not grow comes from a clone or from a restored
// snapshot of the directory, which may lack records that this broker once
// acknowledged.
func (c RegisterBroker) checkIdentity(image *meta.Image, old *meta.Broker) error {
	const code = kafka.ErrDuplicateBrokerRegistration
	for _, other := range image.Brokers() {
		if other.ID == c.ID {
			continue
		}
		for _, id := range c.Directories {
			if other.HasDirectory(id) {
				return refuse(code, "the data directory %s belongs to broker %d, not to broker %d", id, other.ID, c.ID)
			}
		}
	}
	if old == nil {
		return nil
	}
	if old.Incarnation == c.Incarnation {
		if old.Starts != c.Starts || !slices.Equal(old.Directories, c.Directories) {
			return refuse(code, "an incarnation of broker %d changes its data directories or its start counter without a restart", c.ID)
		}
		return nil
	}
	if !slices.ContainsFunc(c.Directories, old.HasDirectory) {
		// Taking it would take out of every ISR what a live broker holds.
		if !old.Fenced && !isOnlyBroker(image, c.ID) {
			return refuse(code, "broker %d is running with another data directory: two brokers have this id, or its directory was replaced and its session has not expired yet", c.ID)
		}
	}
	if err := c.checkLiveIncarnation(image); err != nil {
		return err
	}
	for _, id := range c.Directories {
		if starts, known := old.StartsOf(id); known && c.Starts <= starts {
			return refuse(kafka.ErrStaleBrokerEpoch, "start %d of broker %d's data directory is already registered, but this is start %d: "+
				"the directory is a copy, or was restored from a backup", starts, c.ID, c.Starts)
		}
	}
	return nil
}

func sameRegistration(a, b *meta.Broker) bool {
	return a.Role == b.Role && a.Rack == b.Rack && slices.Equal(a.Endpoints, b.Endpoints) && a.Features == b.Features
}

// stop is how the last incarnation of a broker ended.
type stop uint8

const (
	stopUnclean stop = iota // what it had left to the page cache may be gone
	stopKilled              // that is all there: only the process has ended
	stopInOrder             // everything was closed
)

// restartPartitions gives the broker's partitions what the new incarnation means for them. The others follow the default of min ISR,
// which may have come with the controller's file.
func (d *decision) restartPartitions(b *meta.Broker, how stop) {
	var (
		of       *meta.Topic
		settings config.Topic
		err      error
	)
	for t, p := range d.image.Hosted(b.ID) {
		if t != of {
			of = t
			settings, err = d.topicSettings(t)
		}
		x := d.transition(t, p)
		if err == nil { // otherwise min ISR stays as it was
			x.applySettings(settings)
		}
		x.restart(b, how, err != nil || settings.Durability == config.DurabilityPageCache)
		x.settle()
	}
	if d.image.PartitionCount() > d.image.LoadOf(b.ID).Replicas {
		d.applyDefaultMinISR(d.settings(), b.ID)
	}
}

// restart is what the new incarnation means for its replica. A replica in another
// directory counts for nothing, but the one that the partition names may come back
// (see former_directories.go). One whose records the last incarnation had left to
// the page cache may have lost the newest of them, unless it stopped in order
// (R10); with a single replica there is nobody who has more. Where only the process
// has ended, nothing should be missing: it counts in a recovery election, where the log
// that reaches furthest leads, but keeps no place by itself. Where records are
// durable before they count, an unclean stop loses none that counts: the
// replica keeps its place in the ELR (docs/internals/decisions/0004-unclean-stop.md).
//
// In every case the leader has to see the progress of the new incarnation before
// it counts on it: what it knows of the old one may still be under way (KIP-903).
func (x *transition) restart(b *meta.Broker, how stop, cached bool) {
	known := x.next.Directories[slices.Index(x.next.Replicas, b.ID)]
	switch {
	case !known.IsZero() && !b.HasDirectory(known) && b.HadDirectory(known):
		x.doubt(b.ID)
	case !known.IsZero() && (!b.HasDirectory(known) || x.d.isUnverifiedComeback(b.ID, known)):
		x.lose(b.ID)
	case cached && how == stopUnclean && len(x.next.Replicas) > 1:
		x.lose(b.ID)
	case cached && how == stopKilled && len(x.next.Replicas) > 1:
		x.doubt(b.ID)
	case b.Fenced:
		x.leave(b.ID)
	default:
		x.renew = x.next.Leader == b.ID
	}
}
