package mirror

import (
	"context"
	"errors"
	"time"

	"holdfast/internal/copying/schemacopy"
	"holdfast/internal/copying/source"
	"holdfast/internal/protocol/kafka"
)

// Records is all that copying needs of a source, which may be a restore point. Its errors have a cause, see source.ErrorOf.
// It is safe for concurrent use.
type Records interface {
	// Describe asks anew for some topics, or with none for all.
	Describe(ctx context.Context, topics []string) (source.Cluster, error)
	// Reader connects at its first use. byID: every topic that it is asked for has one.
	Reader(address string, byID bool) (Reader, error)
	Close()
}

// Source is another cluster; *remote.Source is the real one.
type Source interface {
	Records
	// Settings are those in effect. A topic that does not tell them has no entry.
	Settings(ctx context.Context, topics []string) (map[string]map[string]string, error)
	// Offsets takes the number of partitions of each topic.
	Offsets(ctx context.Context, mark source.Mark, topics map[string]int) (source.Offsets, error)
	// Groups have their offsets; none stands for all. Exact ones also have their members, and no offset of an open transaction.
	Groups(ctx context.Context, names []string, exact bool) ([]source.Group, error)
	// GroupsWithSettings lists those that have any of their own, whether or not they exist.
	GroupsWithSettings(ctx context.Context) ([]string, error)
	// GroupSettings has an entry for each name.
	GroupSettings(ctx context.Context, names []string) map[string]source.GroupSettings
	Sizes(ctx context.Context, topics map[string]int) (map[string]int64, error)
	Writers(ctx context.Context, topics map[string]int) map[string]source.Writers
	Access(ctx context.Context) (source.Access, error)
	// Registry takes the id of the cluster that the link was made with.
	Registry(cluster string) Registry
	// Dials grows with each new connection, and so whenever a broker of the source has started again.
	Dials() int64
}

// Registry has the schemas of a source.
type Registry struct {
	Ask schemacopy.Registry // nil: the link is set to copy none
	URL string              // without a login; empty: it is in the source's brokers
	// MayHide: the operator says that the mirrors need no schema which the link's user cannot see.
	MayHide bool
}

// Reader fetches from one broker of a source. It is for one goroutine.
type Reader interface {
	// Describe asks that broker.
	Describe(ctx context.Context, topics []string) (source.Cluster, error)
	Fetch(ctx context.Context, f Fetch) (Reply, error)
	Close()
}

// ErrNewConnection is all that the first fetch on a connection says. Whoever answers now may be another process, or
// another cluster, than the one that Describe has met.
var ErrNewConnection = errors.New("a new connection")

// Fetch asks for committed records.
type Fetch struct {
	Wants    []source.Want
	MaxBytes int
	Wait     time.Duration // for the first byte
	Scope    Scope
}

// Scope says how a fetch stands to the one before.
type Scope uint8

// The scopes.
const (
	Changes Scope = iota // the reply may leave out a partition of which there is nothing new to say
	Whole                // it has every partition
	Aside                // it has every partition, and the next fetch goes on as if this one had not been
)

// Reply has answers by the index of their Want.
type Reply struct {
	Answers   map[int]source.Fetched
	Throttled bool // by a quota, which explains an empty answer
}

func wantOf(name string, t source.Topic, index kafka.PartitionIndex) source.Want {
	return source.Want{Topic: name, ID: t.ID, Partition: index, Epoch: t.Partitions[index].Epoch}
}
