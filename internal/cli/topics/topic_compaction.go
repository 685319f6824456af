package topics

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/storage/compaction"
)

// exchange sends a request with members that only our own codec knows to one broker. carrier is the
// same request of the client's codec, which keeps them as tags.
func (a *App) exchange(ctx context.Context, broker int32, carrier kmsg.Request, request, response wire.Message) error {
	const flexible = 2 // in both requests that are sent so
	carrier.SetVersion(flexible)
	if err := carrier.ReadFrom(request.Append(nil, flexible)); err != nil {
		return err
	}
	reply, err := a.Client.Broker(int(broker)).RetriableRequest(ctx, carrier)
	if err != nil {
		return fmt.Errorf("ask broker %d: %w", broker, err)
	}
	return response.Decode(reply.AppendTo(nil), reply.GetVersion())
}

// replicaOf is one replica of a topic.
type replicaOf struct{ broker, partition int32 }

type replicaReport struct {
	replicaOf
	compaction.Report
}

// compactAnswerMax is how long a broker has for its answer. Its estimates read for four seconds.
const compactAnswerMax = 8 * time.Second

// askReplicas sends wire.OffsetCompact or wire.OffsetEstimate to the brokers of replicas, side by
// side. Each replica has its offset for CompactBelow.
func (a *App) askReplicas(ctx context.Context, topic string, what int64, replicas map[replicaOf]int64) (list []replicaReport, err error) {
	asked := map[int32][]wire.DeleteRecordsRequestTopicPartition{}
	for r, below := range replicas {
		asked[r.broker] = append(asked[r.broker], wire.DeleteRecordsRequestTopicPartition{Partition: r.partition, Offset: what,
			CompactBelow: below})
	}
	ctx, cancel := context.WithTimeout(ctx, compactAnswerMax)
	defer cancel()
	brokers := slices.Sorted(maps.Keys(asked))
	answers, errs := make([]wire.DeleteRecordsResponse, len(brokers)), make([]error, len(brokers))
	var all sync.WaitGroup
	for i, broker := range brokers {
		q := &wire.DeleteRecordsRequest{Topics: []wire.DeleteRecordsRequestTopic{{Topic: topic, Partitions: asked[broker]}},
			TimeoutMillis: int32(compactAnswerMax / time.Millisecond)}
		all.Go(func() { errs[i] = a.exchange(ctx, broker, kmsg.NewPtrDeleteRecordsRequest(), q, &answers[i]) })
	}
	all.Wait()
	for i, broker := range brokers {
		if errs[i] != nil {
			return nil, errs[i]
		}
		for _, t := range answers[i].Topics {
			for _, p := range t.Partitions {
				r := replicaReport{replicaOf: replicaOf{broker, p.Partition}}
				switch err := kerr.ErrorForCode(p.ErrorCode); {
				case err != nil && !errors.Is(err, kerr.OffsetOutOfRange):
					return nil, fmt.Errorf("partition %d on broker %d: %w", p.Partition, broker, err)
				case json.Unmarshal([]byte(p.Compaction), &r.Report) != nil:
					return nil, fmt.Errorf("broker %d does not know this request: it is not Holdfast, or an older version", broker)
				}
				list = append(list, r)
			}
		}
	}
	slices.SortFunc(list, func(x, y replicaReport) int {
		return cmp.Or(cmp.Compare(x.partition, y.partition), cmp.Compare(x.broker, y.broker))
	})
	return list, nil
}

// estimateCompaction asks the leaders about how many records of a topic compaction would remove.
func (a *App) estimateCompaction(ctx context.Context, d kadm.TopicDetail) (compaction.Estimate, error) {
	leaders := map[replicaOf]int64{}
	for _, p := range d.Partitions {
		if p.Leader < 0 {
			return compaction.Estimate{}, fmt.Errorf("partition %d has no leader", p.Partition)
		}
		leaders[replicaOf{p.Leader, p.Partition}] = 0
	}
	reports, err := a.askReplicas(ctx, d.Topic, wire.OffsetEstimate, leaders)
	var each []compaction.Estimate
	for _, r := range reports {
		if r.Estimate == nil {
			return compaction.Estimate{}, fmt.Errorf("partition %d on broker %d: %s", r.partition, r.broker, command.Clean(r.State))
		}
		each = append(each, *r.Estimate)
	}
	sum := compaction.Sum(each)
	if sum.Blind {
		err = errors.New("the brokers had no time to read any records; try again")
	}
	return sum, err
}

func estimateText(e compaction.Estimate) string {
	text := fmt.Sprintf("%d of %d record(s) have a newer one with the same key", e.Go, e.Records)
	if !e.Exact {
		text = "about " + text
	}
	if e.Keyless > 0 {
		text += fmt.Sprintf("; %d have no key, and stay", e.Keyless)
	}
	return text
}

// CompactionLoss says what a topic loses now when it becomes a compacted one; empty: nothing.
func (a *App) CompactionLoss(ctx context.Context, adm *kadm.Client, topic string) string {
	ctx, cancel := context.WithTimeout(ctx, compactAnswerMax+time.Second)
	defer cancel()
	details, err := adm.ListTopicsWithInternal(ctx, topic)
	var e compaction.Estimate
	if err == nil {
		e, err = a.estimateCompaction(ctx, details[topic])
	}
	switch {
	case err != nil:
		a.Talk("warning: %s: cannot estimate how many records would go: %v", command.Clean(topic), err)
		return fmt.Sprintf("an unknown number of records of %s", command.Clean(topic))
	case e.Keyless > 0:
		a.Talk("%s: about %d record(s) have no key, and stay", command.Clean(topic), e.Keyless)
	}
	if e.Go == 0 {
		return ""
	}
	return fmt.Sprintf("about %d of the %d record(s) of %s that exist now", e.Go, e.Records, command.Clean(topic))
}

// compactedSum adds up what the leaders say after `topic compact`.
type compactedSum struct {
	keys, tombstones, bytes int64
	removed                 int64  // by the last round of each partition that had one
	waits                   string // why some records were left out
}

func (s *compactedSum) add(r compaction.Report, asked int64, ran bool) {
	s.keys, s.tombstones, s.bytes = s.keys+r.Keys, s.tombstones+r.Tombstones, s.bytes+r.CleanBytes
	if int64(r.Cleaned) < asked {
		s.waits = command.Clean(r.State)
	}
	if ran {
		s.removed += r.Removed
	}
}

func (s *compactedSum) String() string {
	text := fmt.Sprintf("%d live key(s) and %d tombstone(s) in %s", s.keys, s.tombstones, command.BytesText(s.bytes))
	if s.removed > 0 {
		text += fmt.Sprintf("; the last round removed %d record(s)", s.removed)
	}
	if s.waits != "" {
		text += "; the rest " + s.waits
	}
	return text
}

// describedCompaction is a replica in topic describe.
type describedCompaction struct {
	Broker int32 `json:"broker"`
	compaction.Report
}

// describeCompaction asks every broker how far its replicas of the compacted topics are. What is not
// answered is left out.
func (a *App) describeCompaction(ctx context.Context, brokers kadm.BrokerDetails, list []DescribedTopic) {
	q, places := &wire.DescribeLogDirsRequest{Compaction: 1}, map[string]*DescribedTopic{}
	for i, t := range list {
		if slices.ContainsFunc(t.Configs, describedConfig.isCompact) {
			asked := wire.DescribeLogDirsRequestTopic{Topic: t.Topic}
			for _, p := range t.Partitions {
				asked.Partitions = append(asked.Partitions, p.Partition)
			}
			q.Topics, places[t.Topic] = append(q.Topics, asked), &list[i]
		}
	}
	if len(q.Topics) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, connect.DoorAnswerMax)
	defer cancel()
	answers := make([]wire.DescribeLogDirsResponse, len(brokers))
	var all sync.WaitGroup
	for i, b := range brokers {
		all.Go(func() { _ = a.exchange(ctx, b.NodeID, kmsg.NewPtrDescribeLogDirsRequest(), q, &answers[i]) })
	}
	all.Wait()
	for i, b := range brokers {
		for _, dir := range answers[i].Dirs {
			for _, t := range dir.Topics {
				for _, p := range t.Partitions {
					x, into := describedCompaction{Broker: b.NodeID}, places[t.Topic]
					if into != nil && int(uint32(p.Partition)) < len(into.Partitions) && json.Unmarshal([]byte(p.Compaction),
						&x.Report) == nil {
						into.Partitions[p.Partition].Compaction = append(into.Partitions[p.Partition].Compaction, x)
					}
				}
			}
		}
	}
}

func (c describedConfig) isCompact() bool {
	return c.Key == "cleanup.policy" && strings.Contains(command.Deref(c.Value), "compact")
}

// printCompaction shows the leaders, and the other replicas where they are stuck.
func (a *App) printCompaction(t DescribedTopic) error {
	var grid [][]any
	for _, p := range t.Partitions {
		for _, r := range p.Compaction {
			if r.Broker != p.Leader && !r.Stuck {
				continue
			}
			keys, last := "?", "never"
			if r.LastRound > 0 {
				ago := a.Streams.Clock.Now().Sub(time.UnixMilli(int64(r.LastRound)))
				keys, last = fmt.Sprint(r.Keys), max(ago, 0).Round(time.Second).String()+" ago"
			}
			grid = append(grid, []any{p.Partition, r.Broker, command.BytesText(r.CleanBytes), command.BytesText(r.DirtyBytes + r.HeldBytes), keys,
				last, command.Clean(r.State)})
		}
	}
	if len(grid) == 0 {
		return nil
	}
	fmt.Fprintln(a.Streams.Out)
	return a.Grid([]any{"PARTITION", "BROKER", "CLEAN", "DIRTY", "LIVE KEYS", "LAST ROUND", "COMPACTION"}, grid)
}
