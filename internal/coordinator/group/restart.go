package group

import (
	"hash/fnv"
	"iter"
	"slices"
	"strconv"

	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// A consumer that runs while its log is cut, or its topic is made anew, may carry its position over to the new records. A Fetch
// names no group, so the only sign is a commit from a host that has not asked for the offset since.

const (
	// restartsMax bounds each map of restarts, which is emptied when it is full.
	restartsMax = 20_000
	// hostsMax is how many hosts are remembered for one offset.
	hostsMax = 4
)

// restarts is not stored. A coordinator that lacks a host reports a gap too many.
type restarts struct {
	// hosts have asked for an offset since other records got the offsets of its log. The latest is last.
	hosts map[restartKey][]string
	// purged are the clients' epochs in offsets of topics that are gone for good. Their names may come again.
	purged map[restartKey]kafka.LeaderEpoch
}

// restartKey has a hash for the group and the topic, because nothing else bounds the memory of names that are gone.
type restartKey struct {
	names     uint64
	partition kafka.PartitionIndex
}

func restartKeyOf(group string, topic []byte, p kafka.PartitionIndex) restartKey {
	h := fnv.New64a()
	_, _ = h.Write(append(bin.AppendString(nil, group, true), topic...)) // a hash takes everything
	return restartKey{h.Sum64(), p}
}

func (r *restarts) noteHost(group string, id kafka.TopicIDPartition, host string) {
	if r.hasAsked(group, id, host) {
		return
	}
	if r.hosts == nil || len(r.hosts) >= restartsMax {
		r.hosts = map[restartKey][]string{}
	}
	k := restartKeyOf(group, id.TopicID[:], id.Partition)
	hosts := r.hosts[k]
	r.hosts[k] = append(hosts[max(0, len(hosts)-hostsMax+1):], host)
}

func (r *restarts) hasAsked(group string, id kafka.TopicIDPartition, host string) bool {
	return slices.Contains(r.hosts[restartKeyOf(group, id.TopicID[:], id.Partition)], host)
}

// hostAfter names a host that asks where there is no offset. Without one nothing forgets the host at the next recovery.
func hostAfter(log Log, host string) string { return host + " " + strconv.Itoa(int(log.RecoveredIn)) }

// forget drops the hosts of an offset.
func (r *restarts) forget(group string, id kafka.TopicIDPartition) {
	if len(r.hosts) > 0 {
		delete(r.hosts, restartKeyOf(group, id.TopicID[:], id.Partition))
	}
}

func (r *restarts) notePurged(group string, tp kafka.TopicPartition, c committed) {
	if r.purged == nil || len(r.purged) >= restartsMax {
		r.purged = map[restartKey]kafka.LeaderEpoch{}
	}
	r.purged[restartKeyOf(group, []byte(tp.Topic), tp.Partition)] = c.leaderEpoch
}

// PartitionsOf goes over the partitions of a commit.
func PartitionsOf(topics []wire.OffsetCommitRequestTopic) iter.Seq[kafka.TopicIDPartition] {
	return func(yield func(kafka.TopicIDPartition) bool) {
		for _, t := range topics {
			for _, p := range t.Partitions {
				if !yield(kafka.TopicIDPartition{TopicID: t.TopicID, Partition: kafka.PartitionIndex(p.Partition)}) {
					return
				}
			}
		}
	}
}

// FetchFrom is Fetch for a client on a host. Consumers name their partitions; tools that ask for all start no consumer.
func (m *Machine) FetchFrom(host string, r wire.OffsetFetchRequestGroup, requireStable bool) Read[wire.OffsetFetchResponseGroup] {
	answer := m.Fetch(r, requireStable)
	if r.Topics == nil || m.logs() == nil {
		return answer
	}
	g := m.groups[r.Group]
	if g == nil {
		g = newGroup(r.Group)
	}
	for _, t := range answer.Value.Topics {
		for _, p := range t.Partitions {
			id := kafka.TopicIDPartition{TopicID: t.TopicID, Partition: kafka.PartitionIndex(p.Partition)}
			c, _ := g.stored(id)
			if _, remade := m.predecessor(g, t.Topic, id); p.ErrorCode == 0 && (c.reusedFrom.isSet() || remade) {
				m.restarts.noteHost(g.name, id, host)
			}
			if log, _ := m.logOf(id); p.ErrorCode == 0 && g.ranThroughLoss(log, id) {
				m.restarts.noteHost(g.name, id, hostAfter(log, host))
			}
		}
	}
	return answer
}

// predecessor reports whether a group has no offset in a partition, and had one in an earlier topic of that name. epoch is the
// one that the client named there.
func (m *Machine) predecessor(g *group, topic string, id kafka.TopicIDPartition) (epoch kafka.LeaderEpoch, found bool) {
	if _, own := g.find(id.TopicID, id.Partition); own {
		return 0, false
	}
	epoch, found = m.restarts.purged[restartKeyOf(g.name, []byte(topic), id.Partition)]
	g.offsets[topic].each(id.Partition, func(c committed) {
		if otherTopic(c.topicID, id.TopicID) {
			epoch, found = c.leaderEpoch, true
		}
	})
	return epoch, found
}

// comesFromPredecessor reports whether the first commit in a partition may be a position in an earlier topic of that name.
func (m *Machine) comesFromPredecessor(g *group, host string, e *offsetEntry) bool {
	before, found := m.predecessor(g, e.topic, e.id())
	if !found || host == "" || e.value.offset <= 0 || m.restarts.hasAsked(g.name, e.id(), host) {
		return false
	}
	log, known := m.logOf(e.id())
	hasNoticed := before >= 0 && e.value.leaderEpoch > before // a client that keeps epochs validates its position (KIP-320)
	return known && !log.IsCopy && !hasNoticed
}

// noteIfCarriedOver stores a gap if a commit, which g does not have yet, may have jumped over records that got old offsets.
func (o *operation) noteIfCarriedOver(g *group, host string, e offsetEntry) {
	from := e.value.offset
	if old, _ := g.stored(e.id()); old.reusedFrom.isSet() && host != "" && !o.restarts.hasAsked(g.name, e.id(), host) {
		from = kafka.Offset(old.reusedFrom.value())
	}
	if o.comesFromPredecessor(g, host, &e) {
		from = 0
	}
	if from < e.value.offset {
		x := gap{partition: e.tp.Partition, from: from, to: e.value.offset, cause: wire.MissedByReuse}
		o.addGap(missedKey{g.name, e.value.topicID}, x, from)
	}
	if len(o.restarts.purged) > 0 {
		delete(o.restarts.purged, restartKeyOf(g.name, []byte(e.topic), e.tp.Partition))
	}
}

// restartInRemade reports whether a member commits positions of an earlier topic. Its group then gets the offset 0 for them, and
// the members have to join again.
func (o *operation) restartInRemade(g *group, r *CommitRequest) (restarted bool) {
	if r.Generation < 0 {
		return false
	}
	for _, t := range r.Topics {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			key := kafka.TopicPartition{Topic: t.Topic, Partition: kafka.PartitionIndex(p.Partition)}
			e := offsetEntry{key, t.Topic, o.commitOf(r, t.TopicID, p)}
			if !o.comesFromPredecessor(g, r.Host, &e) {
				continue
			}
			key = o.keyFor(g, t.Topic, t.TopicID, p.Partition)
			o.amend(g, key, committed{leaderEpoch: kafka.NoLeaderEpoch, at: o.wall, expires: kafka.NoTimestamp, topicID: t.TopicID,
				logEpoch: o.logEpochOf(g, r.Host, &e), reusedFrom: some(kafka.Offset(0))})
			restarted = true
		}
	}
	if restarted {
		o.expelMembers(g)
		o.saveAmended()
	}
	return restarted
}
