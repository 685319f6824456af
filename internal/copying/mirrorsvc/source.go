package mirrorsvc

import (
	"context"
	"errors"
	"time"

	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/copying/schemacopy"
	"holdfast/internal/protocol/kafka"
)

// Records is the part of a source that is needed to copy records. Another cluster or a restore point can implement
// it. Its errors carry a cause (see mirrorsource.ErrorOf). It is safe for concurrent use.
type Records interface {
	// Describe requests fresh metadata for the given topics, or for all topics if the list is empty.
	Describe(ctx context.Context, topics []string) (mirrorsource.Cluster, error)
	// Reader returns a reader for the source broker at `address`. The reader connects on first use. byID must be
	// true only if every topic to be fetched has a topic id.
	Reader(address string, byID bool) (Reader, error)
	Close()
}

// Source is the client of a link's source cluster. *mirrorclient.Source is the production implementation.
type Source interface {
	Records
	// Settings returns the effective configs of each topic. A topic whose configs the source does not report has no
	// entry.
	Settings(ctx context.Context, topics []string) (map[string]map[string]string, error)
	// Offsets returns the log start offset, last stable offset or high watermark of each partition, as `mark`
	// selects. `topics` maps each topic to its partition count.
	Offsets(ctx context.Context, mark mirrorsource.OffsetKind, topics map[string]int) (mirrorsource.Offsets, error)
	// Groups returns the named groups with their committed offsets, or all groups if names is empty. If exact is
	// true, it also reports the groups' members, and only stable offsets, which no open transaction is changing.
	Groups(ctx context.Context, names []string, exact bool) (mirrorsource.GroupList, error)
	// GroupsWithSettings returns the names of the groups that have config overrides, whether or not those groups
	// exist.
	GroupsWithSettings(ctx context.Context) ([]string, error)
	// GroupSettings returns the config overrides of the named groups. Every name has an entry, which may hold an
	// error.
	GroupSettings(ctx context.Context, names []string) map[string]mirrorsource.GroupSettings
	Sizes(ctx context.Context, topics map[string]int) (map[string]int64, error)
	Writers(ctx context.Context, topics map[string]int) map[string]mirrorsource.Writers
	Access(ctx context.Context) (mirrorsource.Access, error)
	// Registry returns the source's schema registry. `cluster` is the cluster id that the link was created with.
	Registry(cluster string) Registry
	// Dials returns a counter that grows with each new connection to the source, and therefore whenever a source
	// broker has restarted.
	Dials() int64
}

// Registry describes how to reach the schema registry of a source.
type Registry struct {
	Call schemacopy.Registry // nil if the link is configured to copy no schemas
	// URL is the registry's URL without credentials. It is empty if the source's brokers serve the registry.
	URL string
	// MayHide is true if the operator has declared that the mirrors need none of the schemas that are hidden from
	// the link's user.
	MayHide bool
}

// Reader fetches from one broker of a source. It is not safe for concurrent use.
type Reader interface {
	// Describe requests topic metadata from the broker that this reader fetches from.
	Describe(ctx context.Context, topics []string) (mirrorsource.Cluster, error)
	Fetch(ctx context.Context, f Fetch) (Reply, error)
	Close()
}

// ErrNewConnection is returned instead of data by the first fetch on a new connection. The peer may be another
// process, or even another cluster, than the one that replied to Describe.
var ErrNewConnection = errors.New("a new connection")

// Fetch is a request for committed records from one broker of the source.
type Fetch struct {
	Partitions []mirrorsource.FetchPartition
	MaxBytes   int
	Wait       time.Duration // how long the source may wait for the first byte of data
	Scope      Scope
}

// Scope says how a fetch relates to the previous fetch of the same fetch session.
type Scope uint8

// These are the values of Scope.
const (
	IncrementalFetch Scope = iota // the response may omit partitions that have nothing new
	FullFetch                     // the response includes every partition
	SessionlessFetch              // SessionlessFetch gets a response for every partition, and leaves the fetch session unchanged.
)

// Reply is the response to a Fetch. Its results are keyed by the partition's index in Fetch.Partitions.
type Reply struct {
	Partitions map[int]mirrorsource.Fetched
	Throttled  bool // true if a quota throttled the fetch, which explains an empty response
}

func fetchPartitionOf(name string, t mirrorsource.Topic, index kafka.PartitionIndex) mirrorsource.FetchPartition {
	return mirrorsource.FetchPartition{Topic: name, ID: t.ID, Partition: index, Epoch: t.Partitions[index].Epoch}
}
