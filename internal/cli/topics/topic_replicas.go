package topics

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/report"
)

// describedReplica is one replica of a partition. Ends are exclusive, -1 unknown.
type describedReplica struct {
	Broker        int32 `json:"broker"`
	InSync        bool  `json:"in_sync"`
	Durable       int64 `json:"durable_end"`
	End           int64 `json:"end"`
	LastEpoch     int32 `json:"last_epoch"` // of the last batch; -1: unknown, or none
	HighWatermark int64 `json:"high_watermark"`
	// Lag is how many records of the leader's are not durable here; in page-cache mode, not
	// here at all. nil: unknown.
	Lag *int64 `json:"lag,omitempty"`
	// held is the end of what counts here, see Lag.
	held  int64
	Bytes *int64 `json:"bytes,omitempty"`
	// Left is about how many bytes a replica that is not in sync has yet to copy.
	Left *int64 `json:"bytes_left,omitempty"`
	// Unknown says why the broker itself does not tell; what the leader knows of it
	// stands here then.
	Unknown string `json:"unknown,omitempty"`
	Fault   string `json:"fault,omitempty"` // why it does not serve
	silent  error  // silent is the error that Unknown shows.
}

// describeReplicas adds to the topics what their brokers say of the replicas, and
// what a write waits for.
func (a *App) describeReplicas(ctx context.Context, adm *kadm.Client, brokers kadm.BrokerDetails, list []DescribedTopic,
	unknown *missingInfo) []ops.Door {
	open := a.Doors(ctx, adm, brokers)
	statuses, silent := ops.ReplicaStatuses(ctx, open, namesOf(list))
	told := indexReplicas(statuses)
	electable, late := a.electable(ctx, list)
	unknown.add("the replicas that may be elected", late)
	live := answering(brokers, silent)
	for i := range list {
		for j := range list[i].Partitions {
			p := &list[i].Partitions[j]
			p.ELR = electable[list[i].Topic][p.Partition]
			if len(statuses)+len(silent) == 0 {
				continue // brokers of another make: nobody could tell
			}
			p.addReplicas(list[i].Topic, list[i].Durability == pageCacheMode, told)
			p.addSilence(live, silent)
			p.Waits = p.judged().Writes()
		}
	}
	unknown.addReplicas(list, open)
	return open
}

// replicaID is one broker's replica of a partition.
type replicaID struct {
	topic             string
	partition, broker int32
}

func indexReplicas(statuses map[int32][]report.PartitionStatus) map[replicaID]*report.PartitionStatus {
	all := map[replicaID]*report.PartitionStatus{}
	for broker, list := range statuses {
		for i := range list {
			all[replicaID{list[i].Topic, int32(list[i].Index), broker}] = &list[i]
		}
	}
	return all
}

// answering are the brokers that are not down: without a controller the metadata goes on
// naming those that are.
func answering(brokers kadm.BrokerDetails, silent map[int32]error) (live []int32) {
	for _, b := range brokers {
		if silent[b.NodeID] == nil || ops.Listens(ops.Address(b.Host, b.Port)) {
			live = append(live, b.NodeID)
		}
	}
	return live
}

// electable asks for the replicas that could be elected besides those in sync
// (KIP-966). A broker that does not know the question leaves it unanswered. The error says that the time was up.
func (a *App) electable(ctx context.Context, list []DescribedTopic) (map[string]map[int32][]int32, error) {
	ctx, cancel := context.WithTimeout(ctx, scaledTimeout(ops.DoorAnswerMax, partitionsOf(list)))
	defer cancel()
	all := map[string]map[int32][]int32{}
	for some := range slices.Chunk(list, topicsAtOnce) { // the request for each page names its topics again
		r := kmsg.NewPtrDescribeTopicPartitionsRequest()
		for _, name := range namesOf(some) {
			r.Topics = append(r.Topics, kmsg.DescribeTopicPartitionsRequestTopic{Topic: name})
		}
		for more := true; more; {
			answer, err := r.RequestWith(ctx, a.Client)
			if err != nil {
				return all, ctx.Err()
			}
			for _, t := range answer.Topics {
				for _, p := range t.Partitions {
					display.Put(all, display.Deref(t.Topic), p.Partition, p.EligibleLeaderReplicas)
				}
			}
			if more = answer.NextCursor != nil; more {
				r.Cursor = &kmsg.DescribeTopicPartitionsRequestCursor{Topic: answer.NextCursor.Topic,
					Partition: answer.NextCursor.Partition}
			}
		}
	}
	return all, nil
}

// addReplicas fills in what each broker says of its own replica, and where it says
// nothing, what the leader knows. cached: the topic is in page-cache mode.
func (p *describedPartition) addReplicas(topic string, cached bool, told map[replicaID]*report.PartitionStatus) {
	find := func(broker int32) *report.PartitionStatus { return told[replicaID{topic, p.Partition, broker}] }
	leader := find(p.Leader)
	if leader != nil && !leader.Leading {
		leader = nil
	}
	if leader != nil {
		p.MinISR, p.Waiting, p.Suspended = leader.MinISR, leader.Waiting, leader.Suspended
		p.RefusesFor, p.isMirror, p.Tier = display.Clean(leader.RefusesFor), leader.Mirror, leader.Tier
	}
	for _, id := range p.Replicas {
		r := describedReplica{Broker: id, InSync: slices.Contains(p.ISR, id), Durable: -1, End: -1, LastEpoch: -1, HighWatermark: -1}
		if own := find(id); own != nil {
			size := own.Bytes
			r.Durable, r.End, r.HighWatermark, r.Bytes, r.Fault = int64(own.Durable), int64(own.LogEnd), int64(own.HighWatermark), &size, own.Fault
			r.LastEpoch = int32(own.LastEpoch)
			p.MinISR = max(p.MinISR, own.MinISR)
			p.GivenUp = append(p.GivenUp, own.GivenUp...)
			if f := own.Forced; f != nil && (p.Forced == nil || int32(f.LeaderEpoch) > p.Forced.LeaderEpoch) {
				p.Forced = &forcedRecovery{LeaderEpoch: int32(f.LeaderEpoch), Cut: int64(f.Cut), At: int64(f.At), Reason: f.Reason}
			}
		} else if leader != nil {
			for _, f := range leader.Followers {
				if int32(f.Broker) == id {
					r.Durable, r.End = int64(f.Durable), int64(f.FetchEnd)
				}
			}
		}
		if r.held = r.Durable; cached {
			r.held = r.End
		}
		if leader != nil && r.held >= 0 {
			lag := max(0, int64(leader.LogEnd)-r.held)
			r.Lag = &lag
			if !r.InSync && lag > 0 && r.Bytes != nil {
				left := max(0, leader.Bytes-*r.Bytes)
				r.Left = &left
			}
		}
		p.States = append(p.States, r)
	}
	p.GivenUp = mergeGivenUp(p.GivenUp)
}

// errDown is what is said of a replica whose broker does not run.
var errDown = errors.New("the broker is down")

// addSilence says why a broker did not tell of its replica itself.
func (p *describedPartition) addSilence(live []int32, silent map[int32]error) {
	for i := range p.States {
		r := &p.States[i]
		r.silent = silent[r.Broker]
		if !slices.Contains(live, r.Broker) {
			r.silent = errDown
		}
		if r.silent != nil {
			r.Unknown = r.silent.Error()
		}
	}
}

// judged is what a verdict over the partition goes by.
func (p *describedPartition) judged() *healthcheck.Partition {
	v := &healthcheck.Partition{Leader: kafka.BrokerID(p.Leader), Replicas: ops.BrokerIDs(p.Replicas), ISR: ops.BrokerIDs(p.ISR),
		MinISR: p.MinISR, Electable: ops.BrokerIDs(p.ELR), Suspended: p.Suspended, RefusesFor: p.RefusesFor, Waiting: p.Waiting}
	for _, r := range p.States {
		x := healthcheck.Replica{Broker: kafka.BrokerID(r.Broker), InSync: r.InSync, Down: errors.Is(r.silent, errDown),
			Silent: r.silent, Fault: display.Clean(r.Fault)}
		if r.Lag != nil {
			x.Lacks = *r.Lag
		}
		v.States = append(v.States, x)
	}
	return v
}

// copies says how far the replicas are that catch up; empty where none does.
func (p *describedPartition) copies() string {
	var list []string
	for _, r := range p.States {
		if r.Left != nil && r.Fault == "" {
			list = append(list, fmt.Sprintf("broker %d is catching up: %s and about %s to go",
				r.Broker, units.Plural(*r.Lag, "record"), units.Size(*r.Left)))
		}
	}
	return strings.Join(list, "; ")
}

// cell is the replica in the table: how far it counts, and what it lacks.
func (r describedReplica) cell() string {
	switch {
	case r.Fault != "":
		return "offline"
	case r.held < 0 && errors.Is(r.silent, errDown):
		return "down"
	case r.held < 0:
		return "?"
	}
	text := fmt.Sprint(r.held)
	if r.Lag != nil && *r.Lag > 0 {
		text += fmt.Sprintf(" -%d", *r.Lag)
	}
	if errors.Is(r.silent, errDown) {
		text += " down"
	}
	return text
}

// replicated reports whether there is more to say of replicas than one row holds.
func (t DescribedTopic) replicated() bool {
	for _, p := range t.Partitions {
		if len(p.Replicas) > 1 && len(p.States) > 0 {
			return true
		}
	}
	return false
}

// brokersOf are all brokers that have replicas of the topic, sorted.
func (t DescribedTopic) brokersOf() (all []int32) {
	for _, p := range t.Partitions {
		for _, id := range p.Replicas {
			if !slices.Contains(all, id) {
				all = append(all, id)
			}
		}
	}
	slices.Sort(all)
	return all
}

// printReplicas is the second half of describe: what each broker holds durably,
// and what writes wait for.
func (a *App) printReplicas(t DescribedTopic) error {
	if t.replicated() {
		what := "Durable end on each broker"
		if t.Durability == pageCacheMode {
			what = "End on each broker, including records not yet on disk"
		}
		fmt.Fprintf(a.Streams.Out, "\n%s, and how many of the leader's records it is missing:\n", what)
		header := []any{"PARTITION", "HIGH WATERMARK"}
		brokers := t.brokersOf()
		for _, id := range brokers {
			header = append(header, fmt.Sprintf("BROKER %d", id))
		}
		var grid [][]any
		for _, p := range t.Partitions {
			mark := "?"
			row := []any{p.Partition, nil}
			for _, id := range brokers {
				at := slices.IndexFunc(p.States, func(r describedReplica) bool { return r.Broker == id })
				switch {
				case at < 0:
					row = append(row, "")
				default:
					row = append(row, p.States[at].cell())
					if id == p.Leader && p.States[at].HighWatermark >= 0 {
						mark = fmt.Sprint(p.States[at].HighWatermark)
					}
				}
			}
			row[1] = mark
			grid = append(grid, row)
		}
		grid = append(grid, bytesRow(t, brokers))
		if err := a.Grid(header, grid); err != nil {
			return err
		}
	}
	said := false
	together := t.forcedTogether()
	if together != "" {
		fmt.Fprintf(a.Streams.Out, "\nEvery partition: %s\n", together)
		said = true
	}
	for _, p := range t.Partitions {
		forced := ""
		if p.Forced != nil && together == "" {
			forced = p.Forced.text()
		}
		for _, text := range append([]string{p.Waits, forced, p.copies()}, givenUpTexts(p.GivenUp)...) {
			if text == "" {
				continue
			}
			if !said {
				fmt.Fprintln(a.Streams.Out)
				said = true
			}
			fmt.Fprintf(a.Streams.Out, "Partition %d: %s\n", p.Partition, text)
		}
	}
	return nil
}

// bytesRow is the sum of what each broker holds.
func bytesRow(t DescribedTopic, brokers []int32) []any {
	row := []any{"bytes", ""}
	for _, id := range brokers {
		total, known := int64(0), false
		for _, p := range t.Partitions {
			for _, r := range p.States {
				if r.Broker == id && r.Bytes != nil {
					total, known = total+*r.Bytes, true
				}
			}
		}
		if !known {
			row = append(row, "?")
			continue
		}
		row = append(row, units.Size(total))
	}
	return row
}

// warnPromise says what of a topic breaks the promise by its own settings.
func (t DescribedTopic) warnPromise() string {
	for _, p := range t.Partitions {
		if text := p.judged().Unsafe(); text != "" {
			return text
		}
	}
	return ""
}
