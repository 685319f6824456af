package controller

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// These constants limit restores from the archive.
const (
	RestoresMax = 8  // RestoresMax is the maximum number of restores that run at the same time.
	NotesMax    = 20 // NotesMax is the maximum number of notes kept for a finished restore.
)

// BeginRestore is the command that creates topics as read-only mirrors of a restore point. A large restore takes
// several commands, of which the first has Number 0. A topic that already is the requested mirror counts as
// created. If one topic cannot be created, the command creates none.
type BeginRestore struct {
	Number int64           `json:"Number"`
	Origin meta.Origin     `json:"Origin"`
	All    bool            `json:"All"`
	Topics []RestoredTopic `json:"Topics"`
	Last   bool            `json:"Last"`
	At     kafka.Timestamp `json:"At"`

	ValidateOnly bool `json:"ValidateOnly"`

	// The following fields are read only from the first command of a restore.
	Throttle int64 `json:"Throttle,omitzero"` // Throttle is in bytes per second; see meta.Link.
	NoGroups bool  `json:"NoGroups,omitzero"` // NoGroups skips restoring committed offsets; see meta.Restore.
	// Expired allows a restore point that has expired but could still be read from the object store, for example in
	// a bucket that forbids deletions.
	Expired bool `json:"Expired,omitzero"`
}

// ThrottleRestore is the command that changes the throttle of a running restore.
type ThrottleRestore struct {
	Number   int64 `json:"Number"`
	Throttle int64 `json:"Throttle"`
}

// RestoredTopic describes a topic of a restore point. Name is the name under which it is restored.
type RestoredTopic struct {
	Name       string            `json:"Name"`
	SourceID   kafka.TopicID     `json:"SourceID"`
	Partitions int               `json:"Partitions"`
	Replicas   int               `json:"Replicas"` // Replicas is the replication factor, or Default.
	Settings   map[string]string `json:"Settings"`
	// Attach has one element for each partition if the records stay in the store. The topic then gets SourceID as its id.
	Attach []StoredRecords `json:"Attach,omitzero"`
}

// EndRestore is the command that finishes a restore and makes its topics writable.
type EndRestore struct {
	Number int64           `json:"Number"`
	Topics []PromotedTopic `json:"Topics"`
	// Force ends the restore although some topics have not reached their end offsets. Lacking lists the missing
	// offset ranges.
	Force   bool         `json:"Force"`
	Lacking []meta.Range `json:"Lacking"`
	// FromIncomplete and FromPartial list topics that lack records even when fully restored. Either the restore
	// point is missing some of their records, or it was taken from a partial copy of the topic.
	FromIncomplete []kafka.TopicID `json:"FromIncomplete,omitzero"`
	FromPartial    []kafka.TopicID `json:"FromPartial,omitzero"`
	// Hold is how long time-based retention and compaction stay suspended after the restore. ForcedHold applies if
	// it is longer.
	Hold   time.Duration   `json:"Hold"`
	Groups int             `json:"Groups"`
	Notes  []string        `json:"Notes"`
	At     kafka.Timestamp `json:"At"`
	By     kafka.Principal `json:"By"` // By is the requesting principal; see WithPrincipal.
}

func (d *decision) runningRestore(number int64) (*meta.Restore, *Error) {
	for _, r := range d.image.Restores() {
		if r.Number == number && r.IsRunning() {
			return new(*r), nil
		}
	}
	return nil, refuse(kafka.ErrInvalidRequest, "restore %d is not running; see `holdfast archive status`", number)
}

func (c BeginRestore) restore(d *decision) (*meta.Restore, *Error) {
	if c.Number != 0 {
		return d.runningRestore(c.Number)
	}
	r, running := &meta.Restore{Number: 1, Origin: c.Origin, Phase: meta.Creating, All: c.All, NoGroups: c.NoGroups, Began: c.At}, 0
	for _, x := range d.image.Restores() {
		if r.Number = x.Number + 1; x.IsRunning() {
			running++
		}
	}
	switch a, point := d.image.Archive(), c.Origin.Point; {
	case running >= RestoresMax:
		return nil, refuse(kafka.ErrPolicyViolation, "%d restores are running, and no more may; wait for one of them", running)
	case len(c.Origin.Store)+len(c.Origin.Archive) > RegistrationTextMax || point.Generation < 0 || point.Number < 0:
		return nil, refuse(kafka.ErrInvalidRequest, "that is not the name of a point")
	case a != nil && a.ID == c.Origin.Archive && a.HasExpired(point) && !c.Expired:
		return nil, refuse(kafka.ErrPolicyViolation, "point %s has expired; choose a later one", point)
	}
	d.emit(&meta.Link{Name: r.Link(), Throttle: c.Throttle})
	return r, nil
}

func checkRestoreThrottle(rate int64) *Error {
	if rate < 0 {
		return refuse(kafka.ErrInvalidRequest, "a throttle of %d bytes a second; expected more, or 0 for none", rate)
	}
	return nil
}

func (c ThrottleRestore) decide(d *decision) (Reply, error) {
	r, err := d.runningRestore(c.Number)
	if err = cmp.Or(checkRestoreThrottle(c.Throttle), err); err != nil {
		return Reply{}, err
	}
	d.emit(&meta.Link{Name: r.Link(), Throttle: c.Throttle})
	return Reply{}, nil
}

func (c BeginRestore) decide(d *decision) (Reply, error) {
	if err := checkRestoreThrottle(c.Throttle); err != nil {
		return Reply{}, err
	}
	r, err := c.restore(d)
	if err != nil {
		return Reply{}, err
	}
	n := newNaming(d)
	for _, t := range c.Topics {
		n.asked[t.Name]++
	}
	reply, failed := Reply{Restore: r.Number}, false
	for _, t := range c.Topics {
		result := TopicResult{Name: t.Name}
		if err := d.createRestored(r, t, n, &result); err != nil {
			result, failed = TopicResult{Name: t.Name, Code: err.Code, Message: err.Message}, true
		}
		reply.Topics = append(reply.Topics, result)
	}
	if c.Last {
		r.Phase = meta.Restoring
	}
	d.emit(r)
	d.purgeToMakeRoom()
	if c.ValidateOnly || failed {
		d.records, reply.Restore = nil, c.Number
	}
	return reply, nil
}

func (d *decision) createRestored(r *meta.Restore, t RestoredTopic, n *naming, result *TopicResult) *Error {
	if have := d.image.Served().TopicByName(t.Name); have != nil && checkMirrorOf(have, r.Link(), t.SourceID) == nil {
		result.ID, result.Partitions, result.ReplicationFactor = have.ID, len(have.Partitions), have.Partitions[0].TargetReplicas
		return nil
	}
	if t.Partitions < 1 { // createTopic could read such a count as "use the default".
		return refuse(kafka.ErrInvalidPartitions, "topic %s has no partitions in the point", clip(t.Name))
	}
	topic := NewTopic{Name: t.Name, Partitions: t.Partitions, ReplicationFactor: t.Replicas}
	for _, key := range slices.Sorted(maps.Keys(t.Settings)) {
		topic.Configs = append(topic.Configs, Setting{Key: key, Value: new(t.Settings[key])})
	}
	if err := d.checkAttach(t, n); err != nil {
		return err
	}
	if err := d.createTopic(&topic, n, result); err != nil {
		return err
	}
	d.attach(t)
	d.emit(&meta.Mirror{ID: result.ID, Link: r.Link(), SourceID: t.SourceID, Phase: meta.Copying})
	return nil
}

func (c EndRestore) decide(d *decision) (Reply, error) {
	r, err := d.runningRestore(c.Number)
	if err != nil {
		return Reply{}, err
	}
	skipped := c.addSkipped(d.image, r)
	asked := map[kafka.TopicID]PromotedTopic{}
	for _, t := range c.Topics {
		asked[t.ID] = t
	}
	var reply Reply
	for t := range d.image.TopicsOf(r.Link()) {
		if t.Deleted != nil {
			d.detachFromLink(t)
			c.Notes = slices.Insert(slices.Clip(c.Notes), 0, "topic "+t.PlainName()+" was deleted during the restore, and is not complete")
			continue
		}
		if err := c.open(d, t, asked[t.ID]); err != nil {
			return Reply{}, err
		}
		reply.Topics = append(reply.Topics, TopicResult{Name: t.Name, ID: t.ID, Partitions: len(t.Partitions)})
	}
	switch r.Ended, r.Topics, r.Groups, r.NoteCount = c.At, len(reply.Topics), max(c.Groups, 0), len(c.Notes); {
	case r.Topics == 0:
		r.Phase = meta.Cancelled
	case c.Force || skipped > 0:
		r.Phase = meta.EndedEarly
		d.emit(c.incident(r, d.in.Now))
	case r.Phase == meta.Creating:
		return Reply{}, refuse(kafka.ErrPolicyViolation, "restore %d has not created all of its topics; run its command again", r.Number)
	default:
		r.Phase = meta.Restored
	}
	for _, line := range c.Notes[:min(len(c.Notes), NotesMax)] {
		r.Notes = append(r.Notes, line[:min(len(line), 1000)])
	}
	d.emit(r, &meta.RemoveLink{Name: r.Link()})
	return reply, nil
}

func (c EndRestore) incident(r *meta.Restore, now kafka.Timestamp) *meta.Incident {
	x := meta.Incident{Cause: meta.RecoveryForced}
	x.At, x.By = now, c.By
	x.Reason = fmt.Sprintf("restore %d was cut short: these records of point %s are missing", r.Number, r.Point)
	for _, lacking := range c.Lacking {
		x.Add(lacking)
	}
	return x.Clipped()
}

// incompletePartitions returns the partitions of a restored topic that may lack records of the original topic. They
// are kept in the metadata, so that no later backup mistakes the topic for the original.
func (c EndRestore) incompletePartitions(t *meta.Topic) (list []meta.Divergence) {
	for _, p := range t.Partitions {
		i := slices.IndexFunc(c.Lacking, func(r meta.Range) bool { return r.Topic == t.Name && r.Partition == p.Index })
		diverged, hasDiverged := t.Mirror.DivergenceOf(p.Index)
		switch {
		case hasDiverged:
			list = append(list, diverged)
		case i >= 0:
			list = append(list, meta.Divergence{Partition: p.Index, At: c.Lacking[i].From, Reason: "cut short"})
		}
	}
	switch {
	case len(list) > 0:
		return list
	case len(c.Lacking) >= ArchiveStep: // The list in the command is full, so it may omit this topic.
		return []meta.Divergence{{Reason: "cut short, perhaps"}}
	case slices.Contains(c.FromIncomplete, t.ID):
		return []meta.Divergence{{Reason: "its point was incomplete"}}
	case slices.Contains(c.FromPartial, t.ID):
		return []meta.Divergence{{Reason: meta.SourceWasPartial}}
	}
	return nil
}

// open makes a restored topic writable and detaches it from the restore's link. It bumps the leader epochs, as
// promoting a mirror does.
func (c EndRestore) open(d *decision, t *meta.Topic, asked PromotedTopic) *Error {
	if len(asked.Ends) != len(t.Partitions) || slices.Min(asked.Ends) < 0 || len(t.Mirror.Diverged) > 0 && !c.Force {
		return refuse(kafka.ErrPolicyViolation, "topic %s is not complete", t.Name)
	}
	if err := d.setPromotedSettings(t, asked); err != nil {
		return err
	}
	m, state := *t.Mirror, t.Lifecycle
	m.Link, m.Phase, m.Ends = "", meta.Promoted, asked.Ends
	m.Diverged = c.incompletePartitions(t)
	state.HeldUntil = max(state.HeldUntil, c.At+kafka.Timestamp(max(c.Hold, ForcedHold).Milliseconds()))
	d.emit(&meta.TopicLifecycle{ID: t.ID, Name: t.Name, Lifecycle: state}, &m)
	d.bumpLeaderEpochs(t, 0)
	return nil
}
