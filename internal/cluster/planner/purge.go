package planner

import (
	"fmt"
	"maps"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// IsCrowded reports whether deleted topics have to leave the disk, if that relieves it.
func (d *Disk) IsCrowded(s config.Growth) bool {
	return d.Full || d.Total > 0 && d.Used() > d.share(s.PurgeFill)
}

// MayPurge reports whether Crowding needs the sizes of the disk's topics.
func (d *Disk) MayPurge(s config.Growth) bool { return d.IsCrowded(s) || d.stopsWaiting(s) }

// stopsWaiting reports whether topics that wait for groups may refuse producers.
func (d *Disk) stopsWaiting(s config.Growth) bool {
	return d.Total > 0 && d.Used() >= d.share(s.GroupsFill)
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
func Crowding(in Input, cramped map[kafka.BrokerID]int64, since kafka.Offset) Purge {
	image, disks := in.Image, in.Disks
	for _, id := range slices.Sorted(maps.Keys(disks)) {
		d := disks[id]
		if d.Applied < since {
			continue
		}
		purge := Purge{relieving(in, d), fmt.Sprintf("the disk of broker %d is %d %% full", id, d.Percent())}
		if len(purge.Topics) == 0 && cramped[id] > 0 {
			purge = Purge{oldestWith(image, d, cramped[id]), fmt.Sprintf("broker %d needs the room for the replicas of a dead broker", id)}
		}
		if len(purge.Topics) == 0 && d.LacksFiles {
			purge = Purge{oldestOn(image, id), fmt.Sprintf("broker %d has reached its limit of open files", id)}
		}
		if len(purge.Topics) > 0 {
			return purge
		}
	}
	return Purge{}
}

// relieving are the deleted topics without which a disk is not crowded, or else takes writes again.
func relieving(in Input, d *Disk) []*meta.Topic {
	if !d.IsCrowded(in.Settings) {
		return reopening(in, d)
	}
	forWrites := int64(1)
	if d.Full {
		forWrites = max(1, d.Wanted-d.Free)
	}
	list := oldestWith(in.Image, d, max(forWrites, d.Used()-d.share(in.Settings.PurgeFill)))
	if len(list) == 0 && d.Full {
		return oldestWith(in.Image, d, forWrites)
	}
	if len(list) == 0 {
		return reopening(in, d)
	}
	return list
}

// reopening are the deleted topics without which those on a disk that wait for groups take writes again.
func reopening(in Input, d *Disk) []*meta.Topic {
	waits := func(t TopicSizes) bool {
		topic := in.Image.Served().TopicByID(t.ID)
		return topic != nil && config.ParseGroups(topic.Configs[config.GroupsKey]) != ""
	}
	if !d.stopsWaiting(in.Settings) || !slices.ContainsFunc(d.Topics, waits) {
		return nil
	}
	return oldestWith(in.Image, d, d.Used()-d.share(in.Settings.GroupsFill-config.ReopenPercent)+1)
}

// Percent is how full the disk is; 0 if that is not known.
func (d *Disk) Percent() int {
	if d.Total <= 0 {
		return 0
	}
	return int(100 * float64(d.Used()) / float64(d.Total))
}

// oldestWith are the oldest deleted topics that have so many bytes on a disk together; none if all have fewer.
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
	if bytes > 0 {
		return nil
	}
	for n := len(list) - 2; n >= 0; n-- { // 1 MB need not go with the 50 GB that make the room
		if size := sizes[list[n].ID]; bytes+size <= 0 {
			bytes += size
			list = slices.Delete(list, n, n+1)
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
