package planner

import (
	"fmt"
	"maps"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// IsCrowded reports whether deleted topics have to leave the disk.
func (d *Disk) IsCrowded(s config.Growth) bool {
	return d.Full || d.Total > 0 && d.Used() > d.share(s.PurgeFill)
}

// Purge names deleted topics that are to go for good.
type Purge struct {
	Topics []*meta.Topic
	Reason string
}

// Expired are the deleted topics whose time is up.
func Expired(image *meta.Image, now kafka.Timestamp) Purge {
	purge := Purge{Reason: "topic.delete.retention.ms has passed"}
	for t := range image.Held() {
		if t.Deleted != nil && t.Deleted.Until <= now {
			purge.Topics = append(purge.Topics, t)
		}
	}
	return purge
}

// Crowding are the deleted topics that the first broker in need has to lose, the oldest first. cramped is Plan.Cramped.
// Only reports from the metadata offset since count: an older one would not show what the last purge has freed.
func Crowding(in Input, cramped []kafka.BrokerID, since kafka.Offset) Purge {
	image, disks := in.Image, in.Disks
	for _, id := range slices.Sorted(maps.Keys(disks)) {
		var purge Purge
		switch d := disks[id]; {
		case d.Applied < since:
		case d.IsCrowded(in.Settings):
			excess := d.Used() - d.share(in.Settings.PurgeFill)
			purge = Purge{oldestWith(image, d, excess), fmt.Sprintf("the disk of broker %d is %d %% full", id, d.Percent())}
		case slices.Contains(cramped, id):
			purge = Purge{oldestWith(image, d, 1), fmt.Sprintf("broker %d needs the room for the replicas of a dead broker", id)}
		}
		if d := disks[id]; len(purge.Topics) == 0 && d.LacksFiles && d.Applied >= since {
			purge = Purge{oldestOn(image, id), fmt.Sprintf("broker %d has reached its limit of open files", id)}
		}
		if len(purge.Topics) > 0 {
			return purge
		}
	}
	return Purge{}
}

// Percent is how full the disk is; 0 if that is not known.
func (d *Disk) Percent() int {
	if d.Total <= 0 {
		return 0
	}
	return int(100 * float64(d.Used()) / float64(d.Total))
}

// oldestWith are the oldest deleted topics that have bytes on a disk, until they have so many together. It is at least one.
func oldestWith(image *meta.Image, d *Disk, bytes int64) (list []*meta.Topic) {
	sizes := d.sizes()
	for _, t := range image.DeletedTopics() {
		if sizes[t.ID] == 0 {
			continue
		}
		list = append(list, t)
		if bytes -= sizes[t.ID]; bytes <= 0 {
			break
		}
	}
	return list
}

// sizes are the bytes of each topic.
func (d *Disk) sizes() map[kafka.TopicID]int64 {
	sizes := make(map[kafka.TopicID]int64, len(d.Topics))
	for _, t := range d.Topics {
		for _, n := range t.Bytes {
			sizes[t.ID] += n
		}
	}
	return sizes
}

// oldestOn is the oldest deleted topic with a replica on a broker, or none.
func oldestOn(image *meta.Image, id kafka.BrokerID) []*meta.Topic {
	for _, t := range image.DeletedTopics() {
		if slices.ContainsFunc(t.Partitions, func(p meta.Partition) bool { return p.HasReplica(id) }) {
			return []*meta.Topic{t}
		}
	}
	return nil
}
