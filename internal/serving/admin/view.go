package admin

import (
	"time"

	"holdfast/internal/cluster/brokerfacts"
	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/cluster/risk"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/report"
	"holdfast/internal/serving/userstats"
)

// View is a picture of one broker at one moment.
type View struct {
	Broker     kafka.BrokerID
	ClusterID  string
	Version    string
	Facts      brokerfacts.Facts // The status report adds Disk, from Storage.
	Started    time.Time
	Checks     []finding.Finding
	Cluster    ClusterFindings
	Fenced     bool // it may not lead, nor be in sync, until it is told otherwise
	Topics     int
	Brokers    int
	Members    []report.Member
	Demoted    bool
	Partitions []Partition
	// PartitionSeriesMax is admin.metrics.partitions.max.
	PartitionSeriesMax int
	// Leaderless are the cluster's partitions without a leader, hosted here or not:
	// the active controller lists them. Of their logs nothing is said.
	Leaderless []Partition
	Requests   []Requests
	Network    Network
	// Certificates are those that listeners with TLS use.
	Certificates []Certificate
	Logins       Logins
	QuotaWaits   []QuotaWait
	Users        []userstats.User
	// UnheardChanges are those of partitions that fetch sessions were not told of.
	UnheardChanges int64
	// FetchSessions are those of consumers. FetchSessionsRefused counts the times that there was no room for one.
	FetchSessions        int
	FetchSessionsRefused int64
	// PushedBytes are those of records that leaders have pushed to this broker.
	PushedBytes int64
	// ISRShrinks and ISRExpansions count the ISR changes of partitions while this broker has led them.
	ISRShrinks, ISRExpansions int64
	Storage                   Storage
	Cleaner                   Cleaner
	Quorum                    Quorum
	Audit                     Audit
	WeakAcks                  report.WeakAcks
	WeakClients               []report.WeakClient
	Address                   string // host:port that clients are told
	Groups                    []Group
	// GroupsHidden is how many positions Groups leaves out.
	GroupsHidden int
	Unread       Unread
	Rebalances   Rebalances
	Producers    Producers
	Signs        DropStats
	// Queues asks the leaders about the share groups that are coordinated here; nil while the broker starts.
	Queues func() ShareMetrics
	// LinkCount is that of the cluster, and Links has what this broker does for each.
	LinkCount int
	Links     []Link
	// Archive is nil without archive.url, an archive and a restore that runs. ArchiveWork is what this broker does for it.
	Archive     *archivecall.Summary
	ArchiveWork archivecall.BrokerStatus
	// Transactions is nil while the broker starts.
	Transactions *healthcheck.Transactions
	Endings      TxnOutcomes
	// Access tells what access rules would refuse; nil while the broker starts.
	Access func() report.AccessStatus
	// Losses tells the loss ledger; nil while the broker starts.
	Losses func() report.LossLedger
	// Moves is nil except on the active controller.
	Moves *Reassignments
	// SCRAM lists the mechanisms that every listener with SCRAM offers.
	SCRAM []string
	// Large: the cluster has too many partitions to ask for all at once. Unsettled is nil while the broker starts.
	Large     bool
	Unsettled func(healthcheck.Absent) report.Unsettled
	// Latency reads the latency histograms; nil while the broker starts.
	Latency func() Latency
	// Risks tells which failures the cluster survives; nil while the broker starts.
	Risks func() risk.Tally
}

// QuotaWait is for how long clients had to wait because of a kind of quota.
type QuotaWait struct {
	Quota  string
	Waited time.Duration
}

// Logins counts the logins of clients.
type Logins struct {
	Succeeded int64
	Failed    int64
	Expired   int64 // whose connection was closed because the client did not log in again
}

// Group is one consumer group that is coordinated here.
type Group struct {
	Name    string
	Members int
	// Sums has an entry for each topic. Positions is empty if the group has no series for single partitions.
	Sums      map[string]GroupSum
	Positions []Position
}

// Position is what a group has committed in one partition.
type Position struct {
	Topic         string
	Index         kafka.PartitionIndex
	Committed     kafka.Offset
	HighWatermark kafka.Offset // NoOffset: not hosted here
}

// Ready reports whether every check holds.
func (v *View) Ready() bool {
	for _, c := range v.Checks {
		if c.Severity == finding.NotReady {
			return false
		}
	}
	return true
}

// Partition is one partition hosted here.
type Partition struct {
	Topic         string
	Index         kafka.PartitionIndex
	Siblings      int // partitions of the topic, this one included
	Leader        kafka.BrokerID
	LeaderEpoch   kafka.LeaderEpoch
	Leading       bool
	Replicas      int
	InSync        int
	Assigned      []kafka.BrokerID // the replicas, the preferred leader first
	ISR           []kafka.BrokerID
	Arriving      []kafka.BrokerID // a move adds them in the place of others
	Planned       bool             // the controller has begun that move
	Electable     []kafka.BrokerID // may lead besides those in sync
	Misplaced     []kafka.BrokerID // could end the wait for a leader, but run on another data directory
	Refused       kafka.ErrorCode  // how a write with acks=all is answered now
	Mirror        bool             // it leads, and only a link writes to it
	MinISR        int
	Followers     []Follower       // what this broker knows of them, where it leads
	Waiting       int              // writes that wait for the high watermark
	Fetches       int              // fetches, of followers and consumers, that wait for data
	Fault         string           // why the replica does not serve; empty: it does
	RefusesFor    string           // the group of retention.groups for which it refuses producers, in words
	FullDisks     []kafka.BrokerID // the brokers whose disks cause that refusal
	Directory     string           // the name of the log's directory
	Suspended     bool             // it leads and takes no writes: it hears no controller, and another may lead
	PageCache     bool             // acknowledged before it is on stable storage
	LogStart      kafka.Offset
	LastStable    kafka.Offset
	Compacted     kafka.Offset // compaction may have removed records below this offset
	Reaped        kafka.Offset // compaction may have removed tombstones and markers below this offset
	HighWatermark kafka.Offset
	Durable       kafka.Offset
	LogEnd        kafka.Offset
	LastEpoch     kafka.LeaderEpoch // of the last batch; NoLeaderEpoch: there is none
	Forced        *Forced           // the last forced recovery; nil: there was none
	GivenUp       []report.GivenUp  // what operators have decided to go on without, by offset
	Bytes         int64
	Tier          *archivecall.TieredPartition // nil unless the partition is tiered
	WeakZero      int64                        // produce requests with acks=0
	WeakOne       int64                        // produce requests with acks=1
	// UnknownProducers counts batches that began above sequence 0 though their producer
	// was not remembered.
	UnknownProducers int64
	In               Flow
	Out              int64 // bytes that consumers read
	Appends          Tally
	Reads            Tally
}

// isUnderReplicated does not count the replicas that a move adds in the place of others.
func (p *Partition) isUnderReplicated() bool {
	return healthcheck.IsUnderReplicated(p.Assigned, p.ISR, p.Arriving)
}

// Forced is an operator's decision to go on without records that may have been
// acknowledged.
type Forced struct {
	LeaderEpoch kafka.LeaderEpoch // that it began
	Cut         kafka.Offset      // what stood from here on was given up
	At          kafka.Timestamp
	Reason      string
}

// Follower is what a leader knows of one follower.
type Follower struct {
	Broker kafka.BrokerID
	// FetchEnd and Durable are exclusive, NoOffset while nothing matched in this epoch.
	FetchEnd, Durable kafka.Offset
	InSync            bool
	Joining           bool          // not in sync yet, and the high watermark already waits for it
	Lag               time.Duration // for how long it has been behind; 0: it is not
}

// Flow counts what was written.
type Flow struct{ Records, Bytes int64 }

// Tally counts what was asked of a partition, and how often it was refused.
type Tally struct{ Total, Failed int64 }

// Requests counts one API.
type Requests struct {
	API           string
	Total, Failed int64
}

// Network counts connections and bytes, all listeners.
type Network struct {
	Open, Accepted, Refused int64
	Limit                   int64 // of open connections; 0 while the broker starts
	ClosedIdle, ClosedSlow  int64
	BadFrames               int64
	RoundTrip               time.Duration // to the nearest other broker
	BytesIn, BytesOut       int64
	// Of TLS.
	Handshakes, HandshakesFailed int64
}

// Certificate is what a listener shows its clients.
type Certificate struct {
	Listener string
	Expires  time.Time
}

// Storage describes the data directory.
type Storage struct {
	Path              string
	Reserve           int64 // the free space with which a full directory takes writes again
	Failed            bool  // stopped after a failed write or sync
	Full              bool  // below its reserve
	Free, Total       int64
	FlushRounds       int64
	FlushedBytes      int64
	FlushSeconds      float64 // spent in rounds since start
	JournalUsed       int64
	JournalSize       int64
	BulkSyncs         int64
	Checkpoints       int64
	CheckpointsFailed int64 // and tried again: a full disk, no file descriptor
	ScrubbedBytes     int64 // of closed segments, compared with their checksums
	// Unchecked is the longest time for which one of those may not have been; nil: it is not known.
	Unchecked *time.Duration

	CorruptSegments int   // found by that, and not repaired yet
	Unopened        int   // replicas whose logs cannot be opened
	Strays          int   // directories of topics that the metadata does not know
	NoDescriptor    int64 // times that a group commit waited for a file descriptor

	Delay time.Duration // of the disk's probe
	Rate  int64         // bytes a second that the disk reads and writes
	// Hangs: the disk does, and the View has nothing of partitions, groups and transactions.
	Hangs bool
}

// Audit describes the audit log.
type Audit struct {
	Written int64 // lines
	Lost    int64 // events that it does not tell of
}

// Quorum describes the metadata log as this broker sees it.
type Quorum struct {
	Leader        kafka.BrokerID
	Vote          kafka.BrokerID
	Term          int64
	HighWatermark kafka.Offset
	Applied       kafka.Offset // the end of what requests are answered from
	LogEnd        kafka.Offset
	IsLeader      bool
	Voters        []kafka.BrokerID
}
