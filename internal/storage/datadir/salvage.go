package datadir

import (
	"errors"
	"io/fs"
	"path"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/logfile"
)

// ErrBusy: a log is being opened, or made to open without what it lacks.
var ErrBusy = errors.New("the log of this partition is being opened or repaired right now: try again in a moment")

// claimLog has a log that is not open to itself until release is called.
func (d *Dir) claimLog(id kafka.TopicIDPartition) (release func(), err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.mu.claimed[id] {
		return nil, ErrBusy
	}
	if d.mu.claimed == nil {
		d.mu.claimed = make(map[kafka.TopicIDPartition]bool)
	}
	d.mu.claimed[id] = true
	return func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		delete(d.mu.claimed, id)
	}, nil
}

// Salvage is log.Salvage of a log that did not open, with what the directory knows of it. A
// log of which nothing is left begins anew where it ended.
func (d *Dir) Salvage(topic string, id kafka.TopicIDPartition, c log.Config, consent log.Consent, do bool) (log.Losses, error) {
	release, err := d.claimLog(id)
	if err != nil {
		return nil, err
	}
	defer release()
	dir := path.Join(d.o.Dir, kafka.TopicPartition{Topic: topic, Partition: id.Partition}.String())
	o := d.options(dir, &NewLog{Topic: topic, ID: id, Config: c})
	found, err := logfile.ReadIdentity(d.o.Env.FS, dir)
	gone := errors.Is(err, log.ErrUnfinished) || errors.Is(err, fs.ErrNotExist)
	switch {
	case err == nil && found.Key.TopicID != id.TopicID:
		return nil, log.ErrForeign
	case err == nil && d.isOpen(found.Key): // meanwhile
		return nil, ErrBusy
	case err == nil:
		o.Key = found.Key
	case !gone:
		return nil, err
	}
	if do {
		d.touch(&o)
	}
	d.mu.Lock()
	known := d.mu.points[o.Key]
	replay := log.Replay{Entries: d.mu.unread[o.Key], RecoveryPoint: known.recovery, PointLost: d.isPointLostLocked(o.Dir)}
	d.mu.Unlock()
	o.Tier = consent.Tier
	if gone {
		return d.beginWhereItEnded(o, replay, known.high, consent.Reason, do)
	}
	o.Undecided = consent.Undecided
	lost, err := log.Salvage(o, replay, consent.Reason, do)
	if err != nil || !do {
		return lost, err
	}
	return lost, d.forgetUnread(o.Key)
}

// StoredStart is where a log that is not open begins, as far as its start was ever raised.
func (d *Dir) StoredStart(topic string, index kafka.PartitionIndex) (kafka.Offset, error) {
	dir := path.Join(d.o.Dir, kafka.TopicPartition{Topic: topic, Partition: index}.String())
	found, err := logfile.ReadIdentity(d.o.Env.FS, dir)
	if err != nil {
		return 0, err
	}
	bounds, err := logfile.ReadBounds(d.o.Env.FS, dir, found.Key)
	return bounds.Start, err
}

func (d *Dir) beginWhereItEnded(o log.Options, replay log.Replay, high kafka.Offset, reason string, do bool) (log.Losses, error) {
	end := max(replay.RecoveryPoint, high)
	for _, e := range replay.Entries {
		end = max(end, e.End)
	}
	lost := log.Losses{{From: 0, To: end}}
	if !do {
		return lost, nil
	}
	l, err := log.Create(o)
	if err != nil {
		return lost, err
	}
	l.NoteGivenUp(o.Tier.Lacks(lost), reason)
	start := end
	if o.Tier.Exists { // The log has to continue the store's records, so a gap takes the offsets in between.
		start = min(end, o.Tier.Below)
	}
	if err := errors.Join(l.TruncatePrefix(start), l.Close()); err != nil {
		return lost, err
	}
	if start < end {
		if _, err := log.Salvage(o, log.Replay{RecoveryPoint: end}, reason, true); err != nil {
			return lost, err
		}
	}
	return lost, d.forgetUnread(o.Key)
}
