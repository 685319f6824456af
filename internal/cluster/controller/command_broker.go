package controller

import (
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// RegisterBroker makes an incarnation of a broker known. Registering the same
// incarnation again keeps its epoch, its fencing and its leaderships. A new one
// begins fenced, outside of every ISR that has another member, and takes part
// again after a Heartbeat that shows that it has caught up; the only broker of a
// cluster begins unfenced. (KIP-631, 841, 903)
type RegisterBroker struct {
	ID kafka.BrokerID `json:"ID"`
	// Incarnation is drawn at random when the process starts. Registering the same
	// one again changes no epoch.
	Incarnation kafka.UUID `json:"Incarnation"`
	// Starts counts the starts of the broker's data directory, this one included;
	// it was made durable before.
	Starts      uint64              `json:"Starts"`
	Directories []kafka.DirectoryID `json:"Directories"`
	Endpoints   []meta.Endpoint     `json:"Endpoints"`
	Rack        string              `json:"Rack"`
	// PreviousEpoch is the epoch in the marker that the last incarnation wrote when
	// everything was closed in order; -1 where there is no such marker. Anything
	// but the epoch of the last registration is an unclean stop. (KIP-966)
	PreviousEpoch kafka.BrokerEpoch `json:"PreviousEpoch"`
	// CacheKept says of a stop that was none in order that nothing but the process has
	// ended: what it had left to the page cache is all there, and synced.
	CacheKept bool `json:"CacheKept,omitzero"`
	// Features is the newest feature level that the broker's program knows.
	Features meta.FeatureLevel `json:"Features"`
	Role     kafka.Role        `json:"Role,omitzero"`
	Arrival  Arrival           `json:"-"`
}

// Heartbeat says that an incarnation is alive, how far it is, and what it wants.
// It emits records only where something changes.
type Heartbeat struct {
	Broker kafka.BrokerID    `json:"Broker"`
	Epoch  kafka.BrokerEpoch `json:"Epoch"`
	// Applied is the metadata offset that the broker has applied, and to which it
	// has brought its partitions.
	Applied kafka.Offset `json:"Applied"`
	// WantFence asks to be fenced, or to stay so.
	WantFence bool `json:"WantFence"`
	// WantShutdown begins or continues a controlled shutdown: leaderships move,
	// the broker leaves every ISR that has another member and joins none.
	WantShutdown bool `json:"WantShutdown"`
}

// HeartbeatResult is how the broker stands once the reply's offset is applied.
type HeartbeatResult struct {
	Fenced bool `json:"Fenced"`
	// CaughtUp: Applied reaches the broker's registration.
	CaughtUp bool `json:"CaughtUp"`
	// MayShutDown: the controlled shutdown has nothing left to wait for: the broker
	// leads nothing that another replica could lead, now or after catching up.
	// Clients of a broker that has not applied the reply's offset do not know that
	// yet.
	MayShutDown bool `json:"MayShutDown"`
}

// FenceBroker ends the session of an incarnation that was silent for too long,
// or is proven dead: it leaves every ISR that has another member, and others are
// elected. An incarnation that is fenced already changes nothing; nor does the
// only broker, which nobody could replace.
type FenceBroker struct {
	Broker kafka.BrokerID    `json:"Broker"`
	Epoch  kafka.BrokerEpoch `json:"Epoch"`
	Reason string            `json:"Reason"` // for people
}

// UnregisterBroker removes the registration of a broker that is fenced and hosts
// nothing. (KIP-500)
type UnregisterBroker struct {
	Broker kafka.BrokerID  `json:"Broker"`
	By     kafka.Principal `json:"By,omitzero"` // see WithPrincipal
	// IfLeaving is for the controller itself: the decommission may have been cancelled just now.
	IfLeaving bool `json:"IfLeaving,omitzero"`
}

// ReportLost says which replicas of the broker have lost records that were
// durable once: cut or damaged below their durable end, or ending below the high
// watermark that they knew. They are marked lost, leave ISR and ELR and count as
// empty ones until they are in the ISR again. Naming one twice, or one that is
// marked, changes nothing.
type ReportLost struct {
	Broker   kafka.BrokerID           `json:"Broker"`
	Epoch    kafka.BrokerEpoch        `json:"Epoch"`
	Replicas []kafka.TopicIDPartition `json:"Replicas"`
	Damaged  []DamagedReplica         `json:"Damaged,omitzero"`
	// Short are not marked, but put into the loss ledger.
	Short []ShortReplica `json:"Short,omitzero"`
}

// Count is how many replicas the report names.
func (r ReportLost) Count() int { return len(r.Replicas) + len(r.Damaged) + len(r.Short) }

// DamagedReplica has a log that does not open, though its records were durable. It is
// marked only where somebody else could lead.
type DamagedReplica struct {
	ID kafka.TopicIDPartition `json:"ID"`
	// Followed is the last epoch in which it may have told its leader how far it is. It is
	// made anew in a later one, or the leader would take an empty log back for what that said.
	Followed kafka.LeaderEpoch `json:"Followed"`
}

// isMarked reports whether the replica of a broker counts for nothing: who leads has not
// heard from the log that is there.
func (r DamagedReplica) isMarked(broker kafka.BrokerID, p meta.Partition) bool {
	return slices.Contains(p.Lost, broker) && p.LeaderEpoch > r.Followed
}

// CanBeMadeAnew reports whether it can begin with nothing, and fetch its leader's copy.
func (r DamagedReplica) CanBeMadeAnew(broker kafka.BrokerID, p meta.Partition) bool {
	return r.isMarked(broker, p) && p.Leader != broker && p.Leader != kafka.NoBroker
}

// IsNews reports whether a ReportLost would change something: the replica can be marked,
// or another epoch begun.
func (r DamagedReplica) IsNews(broker kafka.BrokerID, image *meta.Image) bool {
	p, ok := image.Partition(r.ID)
	// Where nobody leads, the next leader begins an epoch.
	return ok && !r.isMarked(broker, p) && anotherCanLead(image, broker, p) && (p.Leader != kafka.NoBroker || !slices.Contains(p.Lost, broker))
}

// anotherCanLead reports whether a live replica but one has every committed record.
func anotherCanLead(image *meta.Image, but kafka.BrokerID, p meta.Partition) bool {
	return slices.ContainsFunc(inSyncOrELR(p), func(id kafka.BrokerID) bool { return id != but && image.Broker(id).IsLive() })
}
