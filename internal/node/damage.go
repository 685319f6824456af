package node

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/log"
)

// sayOwner is the advice for a file that the broker may not open.
const sayOwner = "give the files to the broker's user with chown, which needs no restart"

// sayRestart takes the place of the advice to give up records while the data directory has stopped.
const sayRestart = "the broker has stopped writing, and its journal may have the records: first repair the disk and restart the broker"

// deniedFiles returns a health check that lists the files of open logs that the broker may not read.
func deniedFiles(names []string) []finding.Finding {
	if len(names) == 0 {
		return nil
	}
	return []finding.Finding{finding.FilesDenied.Newf("permission denied, so their records are not served: %s; %s",
		healthcheck.ListNames(names), sayOwner)}
}

// unopened names the partitions whose logs do not open, and what can be done.
func (n *Node) unopened(failed map[kafka.TopicIDPartition]error) string {
	image, self := n.quorum.Image(), n.dir.Identity().NodeID
	var places []string
	for id, err := range failed {
		t := image.TopicByID(id.TopicID)
		if t == nil {
			continue
		}
		text := fmt.Sprintf("%s-%d: %v", t.Name, id.Partition, err)
		state, ok := image.Partition(id)
		switch {
		case errors.Is(err, fs.ErrPermission):
			text += " (" + sayOwner + ")"
		case n.dir.Err() != nil:
			text += " (" + sayRestart + ")"
		case ok && state.Leader == self && !vfs.NoDescriptor(err) && !errors.Is(err, vfs.ErrNoSpace):
			text += fmt.Sprintf(" (`%s` shows what is missing, and can continue without it)",
				shell.Holdfast("topic recover", t.Name).With("-p", id.Partition))
		}
		places = append(places, text)
	}
	slices.Sort(places)
	return fmt.Sprintf("%s could not be opened: %s", units.Plural(len(failed), "partition"), healthcheck.ListNames(places))
}

// failedReplicas returns a health check that lists the open replicas that take no records any more.
func failedReplicas(replicas []*partition.Partition) []finding.Finding {
	var places []string
	for _, p := range replicas {
		if err := p.Failure(); err != nil {
			places = append(places, fmt.Sprintf("%s-%d: %v", p.Topic(), p.ID().Partition, err))
		}
	}
	if len(places) == 0 {
		return nil
	}
	return []finding.Finding{finding.ReplicasFailed.Newf("%s no records until the broker restarts: %s",
		units.PluralAs(len(places), "replica takes", "replicas take"), healthcheck.ListNames(places))}
}

// corrupt names the records that are corrupt here, and what can be done.
func (n *Node) corrupt(segments int) string {
	var places, waiting []string
	for _, u := range n.broker.Unrepaired() {
		if isDeleted(n.quorum.Image(), u.ID.TopicID) {
			continue
		}
		text := fmt.Sprintf("%s-%d", u.Topic, u.ID.Partition)
		if p, _ := n.broker.ByID(u.ID.TopicID, u.ID.Partition); p != nil && p.AwaitsRepair() {
			waiting = append(waiting, text)
		}
		if u.From != kafka.NoOffset {
			text += " " + log.Lost{From: u.From, To: u.To}.String()
		}
		switch {
		case n.dir.Err() != nil:
			text += " (" + sayRestart + ")"
		case u.Nowhere:
			text += fmt.Sprintf(" (no replica has a good copy of it all: `%s` looks for parts and removed replicas, "+
				"and can continue without the rest)",
				shell.Holdfast("topic recover", u.Topic).With("-p", u.ID.Partition))
		default:
			text += fmt.Sprintf(" (the other replicas are asked for a copy; if that lasts, see `%s`)",
				shell.Holdfast("topic recover", u.Topic).With("-p", u.ID.Partition))
		}
		places = append(places, text)
	}
	for _, s := range n.broker.Suspect() {
		places = append(places, fmt.Sprintf("%s-%d from offset %d (found before the restart, and being read again)",
			s.Topic, s.Partition, s.Segment))
	}
	subject := fmt.Sprint(segments, " segments contain")
	if segments == 1 {
		subject = "1 segment contains"
	}
	text := subject + " corrupt records, which are not served: " + healthcheck.ListNames(places)
	if len(waiting) > 0 {
		text += ". Until they are repaired or dropped, idempotent producers cannot write to " +
			healthcheck.ListNames(slices.Compact(waiting))
	}
	return text
}

// corruptSegments counts the suspect ones first, so that none is missed while it turns out corrupt.
func (n *Node) corruptSegments() int {
	suspect := len(n.broker.Suspect())
	return suspect + len(n.broker.Corrupt())
}

// doubted is reassignment.Disk.Unverified.
func (n *Node) doubted() []kafka.TopicIDPartition {
	ids := slices.Collect(maps.Keys(n.broker.Failed()))
	for _, s := range n.broker.Suspect() {
		if t := n.quorum.Image().TopicByName(s.Topic); t != nil {
			ids = append(ids, kafka.TopicIDPartition{TopicID: t.ID, Partition: s.Partition})
		}
	}
	return ids
}
