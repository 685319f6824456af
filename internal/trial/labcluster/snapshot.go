package labcluster

import (
	"fmt"
	"slices"
	"time"

	"holdfast/internal/node"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/drop"
)

// RecordsShown is how many records from the end of each log a Snapshot includes.
const RecordsShown = 16

// State is the state of a broker's process.
type State string

// These are the states that a broker's process can be in.
const (
	Starting State = "starting"
	Running  State = "running"
	Frozen   State = "frozen"
	Killed   State = "killed"
	Off      State = "off"    // The broker's machine has no power.
	Exited   State = "exited" // The broker has exited by itself.
)

// Role is the role that a broker believes it has for the partition.
type Role string

// These are the roles that a broker can have for the partition.
const (
	NoRole    Role = ""
	Leader    Role = "leader"
	Suspended Role = "suspended" // A suspended leader accepts no writes, for example because it cannot reach the controller.
	Follower  Role = "follower"
)

// Broker is the observed state of one broker. For a broker that is not running it shows the last observed log, and
// after a power failure only the fsynced part.
type Broker struct {
	ID    kafka.BrokerID    `json:"id"`
	State State             `json:"state"`
	Exit  string            `json:"exit"` // Exit is the error message of a broker in the state Exited.
	Full  bool              `json:"full"`
	Disk  Disk              `json:"disk"`
	Role  Role              `json:"role"`
	Epoch kafka.LeaderEpoch `json:"epoch"` // Epoch is the leader epoch in which the broker has its Role.
	// LosesLarge is true if the broker's large packets do not reach the other brokers.
	LosesLarge bool `json:"loses_large"`
	// End, Durable and HighWatermark are exclusive: the log end offset, the end of the fsynced records, and the
	// high watermark.
	End           kafka.Offset `json:"end"`
	Durable       kafka.Offset `json:"durable"`
	HighWatermark kafka.Offset `json:"high_watermark"`
	// Waiting is the number of produce requests that wait for a response at this broker.
	Waiting int         `json:"waiting"`
	Records []LogRecord `json:"records"`
}

// Partition is the partition's state in the cluster metadata.
type Partition struct {
	Leader    kafka.BrokerID    `json:"leader"`
	Epoch     kafka.LeaderEpoch `json:"epoch"`
	InSync    []kafka.BrokerID  `json:"in_sync"`
	MinInSync int               `json:"min_in_sync"`
	// Distrusted lists the replicas that may have lost records that they had reported as stored. They are not
	// elected leader.
	Distrusted []kafka.BrokerID `json:"distrusted"`
	// Demoted is the broker that is kept out of leadership and the ISR, or NoBroker.
	Demoted kafka.BrokerID `json:"demoted"`
	// CutOff is true if the broker is demoted for broken links and not for slowness.
	CutOff bool `json:"cut_off"`
	// Broken lists the links between brokers that the controller considers broken.
	Broken []PeerLink `json:"broken"`
}

// Snapshot is the state of the lab cluster and its clients at one moment. Its slices are never modified.
type Snapshot struct {
	At time.Duration `json:"-"` // At is the simulated time since the cluster started.
	// Ready is true once the topic exists and the producer can begin.
	Ready     bool        `json:"ready"`
	Partition Partition   `json:"partition"`
	Brokers   []Broker    `json:"brokers"`
	Cut       []PeerLink  `json:"cut"` // Cut lists the links that are cut in both directions.
	CutOneWay []Direction `json:"cut_one_way"`
	Writer    Writer      `json:"writer"`
	Reader    Reader      `json:"reader"`
	Count     Count       `json:"count"`
	Output    []string    `json:"output"`
	// SeenWriter is the brokers' evidence of records that the producer dropped. It is nil if that is unknown or
	// Options.TrackDrops is off.
	SeenWriter *drop.Producer `json:"-"`
}

// Broker returns the broker with the given ID, or the zero value if there is none.
func (p *Snapshot) Broker(id kafka.BrokerID) Broker {
	if id < 1 || int(id) > len(p.Brokers) {
		return Broker{}
	}
	return p.Brokers[id-1]
}

// All reports whether the predicate `is` holds for every broker.
func (p *Snapshot) All(is func(Broker) bool) bool {
	return !slices.ContainsFunc(p.Brokers, func(b Broker) bool { return !is(b) })
}

// IsStranded reports whether all brokers are running but the partition can get a leader only through a forced
// recovery.
func (p *Snapshot) IsStranded() bool {
	trusted := Brokers - len(p.Partition.Distrusted)
	return p.Partition.Leader == kafka.NoBroker && trusted <= Brokers-p.Partition.MinInSync &&
		p.All(func(b Broker) bool { return b.State == Running })
}

// Snapshot returns the current state of the cluster and its clients.
func (t *Cluster) Snapshot() Snapshot {
	p := Snapshot{At: t.time.Since(t.began), Output: t.output.last(), SeenWriter: t.seenWriter.Load()}
	// Read the clients' state first, so that no broker is shown without a record that it has acknowledged.
	t.tally.fillSnapshot(&p)
	for _, m := range t.machines {
		if peeked, ok := m.refresh(); ok && peeked.MetadataOffset >= t.metadataOffset {
			s := peeked.State
			t.metadataOffset = peeked.MetadataOffset
			t.partition = Partition{Leader: s.Leader, Epoch: s.LeaderEpoch, InSync: s.ISR, MinInSync: s.MinISR, Distrusted: s.Lost,
				Demoted: peeked.Demoted, CutOff: peeked.CutOff}
			for _, l := range peeked.BrokenLinks {
				t.partition.Broken = append(t.partition.Broken, PeerLink{l.Low, l.High})
			}
		}
		p.Brokers = append(p.Brokers, m.seen)
	}
	p.Partition = t.partition
	p.Cut, p.CutOneWay = t.cuts()
	return p
}

// logEnd holds a log's offset range and last leader epoch. Comparing two values shows whether the log has changed.
type logEnd struct {
	known bool
	start kafka.Offset
	end   kafka.Offset
	epoch kafka.LeaderEpoch
}

// refresh updates m.seen from the broker, and returns the broker's view of the partition. It returns false if the
// broker is not running or has no such view yet.
func (m *machine) refresh() (node.Peeked, bool) {
	if m.process == nil || m.seen.State == Frozen {
		return node.Peeked{}, false
	}
	if err := m.process.failed.Load(); err != nil {
		m.kill()
		m.seen.State, m.seen.Exit = Exited, fmt.Sprint(*err)
		return node.Peeked{}, false
	}
	n := m.process.node.Load()
	if n == nil {
		return node.Peeked{}, false
	}
	m.seen.State = Running
	peeked, ok := n.Peek(Topic)
	if !ok {
		return node.Peeked{}, false
	}
	r := peeked.Replica
	m.seen.Role, m.seen.Epoch, m.seen.Waiting = roleOf(peeked), r.Epoch, r.Waiting
	if now := (logEnd{known: true, start: r.LogStart, end: r.LogEnd, epoch: peeked.LastEpoch}); now != m.peeked {
		records, err := lastRecords(peeked)
		if err != nil {
			return peeked, true // The log was truncated during the read. The next refresh sees what remains.
		}
		m.seen.Records, m.peeked = records, now
	}
	m.seen.End, m.seen.Durable, m.seen.HighWatermark = r.LogEnd, r.Durable, r.HighWatermark
	return peeked, true
}

func lastRecords(p node.Peeked) ([]LogRecord, error) {
	batches, err := p.Batches(max(p.Replica.LogStart, p.Replica.LogEnd-RecordsShown), responseBytesMax)
	if err != nil {
		return nil, err
	}
	return recordsOf(batches)
}

func roleOf(p node.Peeked) Role {
	switch r := p.Replica; {
	case r.Leading && r.Suspended:
		return Suspended
	case r.Leading:
		return Leader
	case r.Following:
		return Follower
	}
	return NoRole
}
