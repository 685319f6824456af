package reassignment

import (
	"fmt"
	"maps"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// IsOverPurgeLimit reports whether the disk is so full that deleted topics must be purged early, provided that this
// frees enough space.
func (d *Disk) IsOverPurgeLimit(s config.Growth) bool {
	return d.Full || d.Total > 0 && d.Used() > d.bytesAtPercent(s.PurgeFill)
}

// MayPurge reports whether the disk is full enough that deleted topics may have to be purged. PurgeForSpace then
// needs the sizes of the disk's topics.
func (d *Disk) MayPurge(s config.Growth) bool { return d.IsOverPurgeLimit(s) || d.isOverGroupsLimit(s) }

// isOverGroupsLimit reports whether the disk is so full that topics whose retention waits for consumer groups
// (`retention.groups`) may reject producers.
func (d *Disk) isOverGroupsLimit(s config.Growth) bool {
	return d.Total > 0 && d.Used() >= d.bytesAtPercent(s.GroupsFill)
}

// Purge lists deleted topics that are to be removed permanently, with the reason.
type Purge struct {
	Topics []*meta.Topic
	Reason string
}

// Expired returns the deleted topics whose topic.delete.retention.ms has passed.
func Expired(image *meta.Image, now kafka.Timestamp) Purge {
	purge := Purge{Reason: "topic.delete.retention.ms has passed"}
	for t := range image.Held() {
		if t.Deleted != nil && t.Deleted.Until <= now {
			purge.Topics = append(purge.Topics, t)
		}
	}
	return purge
}

// PurgeForSpace returns the deleted topics to purge for the first broker that is short of disk space
// or open files. `needed` is Plan.SpaceNeeded. Disk reports from before the metadata offset `since` are ignored,
// because they do not show the space that the last purge freed.
func PurgeForSpace(in Input, needed map[kafka.BrokerID]int64, since kafka.Offset) Purge {
	image, disks := in.Image, in.Disks
	for _, id := range slices.Sorted(maps.Keys(disks)) {
		d := disks[id]
		if d.Applied < since {
			continue
		}
		purge := Purge{topicsToFreeDisk(in, d), fmt.Sprintf("the disk of broker %d is %d %% full", id, d.Percent())}
		if len(purge.Topics) == 0 && needed[id] > 0 {
			purge = Purge{topicsToFree(image, d, needed[id]),
				fmt.Sprintf("broker %d needs the room for the replicas of a dead broker", id)}
		}
		if len(purge.Topics) == 0 && d.LacksFiles {
			purge = Purge{firstOn(image, id), fmt.Sprintf("broker %d has reached its limit of open files", id)}
		}
		if len(purge.Topics) > 0 {
			return purge
		}
	}
	return Purge{}
}

// topicsToFreeDisk returns the deleted topics whose purge would bring the disk below the purge limit. If that is
// impossible or unnecessary, it returns the topics whose purge would let blocked writes resume, if any.
func topicsToFreeDisk(in Input, d *Disk) []*meta.Topic {
	if !d.IsOverPurgeLimit(in.Settings) {
		return topicsToResumeWrites(in, d)
	}
	forWrites := int64(1)
	if d.Full {
		forWrites = max(1, d.Wanted-d.Free)
	}
	list := topicsToFree(in.Image, d, max(forWrites, d.Used()-d.bytesAtPercent(in.Settings.PurgeFill)))
	if len(list) == 0 && d.Full {
		return topicsToFree(in.Image, d, forWrites)
	}
	if len(list) == 0 {
		return topicsToResumeWrites(in, d)
	}
	return list
}

// topicsToResumeWrites returns the deleted topics whose purge would free enough of the disk for topics with
// `retention.groups` to accept writes again.
func topicsToResumeWrites(in Input, d *Disk) []*meta.Topic {
	waits := func(t TopicSizes) bool {
		topic := in.Image.Served().TopicByID(t.ID)
		return topic != nil && policy.Groups(topic) != ""
	}
	if !d.isOverGroupsLimit(in.Settings) || !slices.ContainsFunc(d.Topics, waits) {
		return nil
	}
	return topicsToFree(in.Image, d, d.Used()-d.bytesAtPercent(in.Settings.GroupsFill-config.ReopenPercent)+1)
}

// Percent returns the disk usage in percent, or 0 if it is unknown.
func (d *Disk) Percent() int {
	if d.Total <= 0 {
		return 0
	}
	return int(100 * float64(d.Used()) / float64(d.Total))
}

// emptyReplicaBytesMax is an upper bound for the disk space that the directory and files of an empty replica take. Disk
// reports count only the bytes of records.
const emptyReplicaBytesMax = 64 << 10

// topicsToFree returns the deleted topics to purge next in order to free `bytes` on the disk, or nil if all of them together
// cannot free that much. These are all empty topics, and others only for what the empty ones cannot free. If that turns
// out to be too little, the next disk report shows it.
func topicsToFree(image *meta.Image, d *Disk, bytes int64) []*meta.Topic {
	var empty []*meta.Topic
	rest := bytes
	for _, sizes := range d.Topics {
		if t := image.TopicByID(sizes.ID); t != nil && t.Deleted != nil && t.Deleted.Empty {
			empty = append(empty, t)
			rest -= int64(len(sizes.Bytes)) * emptyReplicaBytesMax
		}
	}
	if len(empty) > 0 && rest <= 0 {
		return empty
	}
	others := oldestTotaling(image, d, rest)
	if len(others) == 0 {
		return nil
	}
	if len(oldestTotaling(image, d, bytes)) == 0 { // Whether the others are enough depends on what the empty ones really free.
		return empty
	}
	return append(empty, others...)
}

// oldestTotaling returns the oldest deleted topics that together occupy at least `bytes` on the disk. It returns
// nil if all deleted topics together occupy less.
func oldestTotaling(image *meta.Image, d *Disk, bytes int64) (list []*meta.Topic) {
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
	if bytes > 0 {
		return nil
	}
	// Keep older topics that are not needed to reach the total, such as 1 MB next to the 50 GB that free the space.
	for n := len(list) - 2; n >= 0; n-- {
		if size := sizes[list[n].ID]; bytes+size <= 0 {
			bytes += size
			list = slices.Delete(list, n, n+1)
		}
	}
	return list
}

// sizes returns the total bytes of each topic on this disk.
func (d *Disk) sizes() map[kafka.TopicID]int64 {
	sizes := make(map[kafka.TopicID]int64, len(d.Topics))
	for _, t := range d.Topics {
		for _, n := range t.Bytes {
			sizes[t.ID] += n
		}
	}
	return sizes
}

// firstOn returns the first topic in the purge order that has a replica on the broker, or nil if there is none.
func firstOn(image *meta.Image, id kafka.BrokerID) []*meta.Topic {
	for _, t := range image.PurgeOrder() {
		if slices.ContainsFunc(t.Partitions, func(p meta.Partition) bool { return p.HasReplica(id) }) {
			return []*meta.Topic{t}
		}
	}
	return nil
}
