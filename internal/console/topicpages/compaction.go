package topicpages

import (
	"context"
	"encoding/json"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/console"
	"holdfast/internal/security/access"
	"holdfast/internal/storage/compaction"
)

// compactionEvery is the refresh interval of the compaction page. It is long because each replica must plan its
// next compaction round to respond.
const compactionEvery = 5 * time.Second

type compactionPage struct {
	// Policy is the topic's cleanup.policy. Plain is true if the topic is known not to be compacted.
	Policy  string
	Plain   bool
	Allowed bool // Allowed is true if the user may describe the cluster.
	Rows    []compactionRow
	Pager   console.Pager
	Missing []string
}

// compactionRow is the compaction progress of one replica.
type compactionRow struct {
	Partition, Broker int32
	Leads             bool
	compaction.Report
}

func cleanupPolicy(ctx context.Context, r *console.Request, topic string) (string, error) {
	const key = "cleanup.policy"
	list, err := settingsOf(ctx, localBroker(r), kmsg.ConfigResourceTypeTopic, topic, []string{key})
	return valueOf(list, key), err
}

// hasCompactionTab reports whether the topic is compacted, and the user may see the progress. A user who may not read
// the topic's settings gets the tab for every topic.
func hasCompactionTab(r *console.Request) bool {
	name := r.PathValue("topic")
	if !r.Allows(access.Describe, access.Cluster, console.AnyName) {
		return false
	}
	if !r.Allows(access.DescribeConfigs, access.Topic, name) {
		return true
	}
	policy, err := console.CachedWithin(r, "cleanup policy/"+name, clusterTTL, brokerTimeout,
		func(ctx context.Context) (string, error) { return cleanupPolicy(ctx, r, name) })
	return err == nil && strings.Contains(policy, "compact")
}

func showCompaction(r *console.Request) error {
	t, err := topicOf(r)
	if err != nil {
		return err
	}
	page := compactionPage{Allowed: r.SeesCluster()}
	if t.may(kmsg.ACLOperationDescribeConfigs) {
		if page.Policy, err = cleanupPolicy(r.Context(), r, t.name); err != nil {
			return err
		}
		page.Plain = !strings.Contains(page.Policy, "compact")
	}
	if page.Allowed && !page.Plain {
		t.partitions, page.Pager = console.Paginate(r, t.partitions)
		page.Rows, page.Missing = compactionOf(r.Context(), r, t)
	}
	return r.Render(console.Page{Topic: t.name, Template: "compaction", Data: page, Live: compactionEvery})
}

// compactionOf returns the compaction progress of each replica, since replicas compact independently. `missing` has
// a message for each broker that did not respond.
func compactionOf(ctx context.Context, r *console.Request, t topic) (rows []compactionRow, missing []string) {
	q := logDirsRequest(t)
	q.Compaction = 1
	results := describeLogDirs(ctx, r, replicaBrokers(t.partitions), q)
	for _, p := range t.partitions {
		for _, id := range p.Replicas {
			row := compactionRow{Partition: p.Partition, Broker: id, Leads: id == p.Leader}
			if json.Unmarshal([]byte(results.byBroker[id][topicPartition{t.name, p.Partition}].Compaction), &row.Report) == nil {
				rows = append(rows, row)
			}
		}
	}
	return rows, results.missing()
}

// Dirty returns the number of bytes that compaction has not processed yet.
func (c compactionRow) Dirty() int64 { return c.DirtyBytes + c.HeldBytes }

// All returns the replica's total size in bytes.
func (c compactionRow) All() int64 { return c.CleanBytes + c.Dirty() }

// Ended returns the time at which the last compaction round ended.
func (c compactionRow) Ended() time.Time { return time.UnixMilli(int64(c.LastRound)) }
