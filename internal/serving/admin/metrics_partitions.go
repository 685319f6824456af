package admin

import (
	"cmp"
	"slices"
	"strconv"

	dto "github.com/prometheus/client_model/go"

	"holdfast/internal/protocol/kafka"
)

// partitionMetric defines a metric that has one time series per partition.
type partitionMetric struct {
	name, help string
	kind       dto.MetricType
	by         emittedBy
	// summed selects what is emitted when the broker has more replicas than admin.metrics.partitions.max: one sum
	// per topic if true, and only the unhealthy partitions if false.
	summed bool
	value  func(*Partition) float64
}

// emittedBy selects which brokers emit a metric for a partition.
type emittedBy int

const (
	// eachReplica means that every replica emits its own value.
	eachReplica emittedBy = iota
	// oneBroker means that only the leader emits the metric, or the active controller if there is no leader. It is
	// used for the metric names of kafka_exporter, which runs once per cluster, so that dashboards that sum the
	// values count each partition once.
	oneBroker
	// theLeader means that only the leader emits the metric, because only the leader knows the partition's offsets.
	theLeader
)

// leaderOnly returns the value on the leader and 0 on a follower. Kafka does the same, and dashboards sum such
// metrics over all brokers.
func leaderOnly(p *Partition, value float64) float64 { return number(p.Leading) * value }

const notLed = "; 0 on a broker that does not lead the partition."

func partitionMetrics() []partitionMetric {
	return []partitionMetric{
		{name: "holdfast_partition_durable_offset", help: "End of what is on stable storage here.", kind: gauge, summed: true,
			value: func(p *Partition) float64 { return float64(p.Durable) }},
		{name: "holdfast_partition_leader_epoch", help: "Leader epoch.", kind: gauge,
			value: func(p *Partition) float64 { return float64(p.LeaderEpoch) }},
		{name: "holdfast_partition_page_cache", help: "1 when acknowledged before it is on stable storage (durability=page-cache).",
			kind: gauge, summed: true, value: func(p *Partition) float64 { return number(p.PageCache) }},
		{name: "holdfast_partition_unknown_producers_total", help: "Batches of unknown idempotent producers that started above sequence 0.",
			kind: counter, summed: true, value: func(p *Partition) float64 { return float64(p.UnknownProducers) }},
		{name: "kafka_log_log_size", help: "Bytes of the log on this disk.", kind: gauge, summed: true,
			value: func(p *Partition) float64 { return float64(p.Bytes) }},
		{name: "kafka_cluster_partition_replicascount", help: "Replicas" + notLed, kind: gauge, summed: true,
			value: func(p *Partition) float64 { return leaderOnly(p, float64(p.Replicas)) }},
		{name: "kafka_cluster_partition_insyncreplicascount", help: "In-sync replicas" + notLed, kind: gauge, summed: true,
			value: func(p *Partition) float64 { return leaderOnly(p, float64(p.InSync)) }},
		{name: "kafka_cluster_partition_underminisr", help: "1 when writes are refused" + notLed, kind: gauge,
			value: func(p *Partition) float64 { return leaderOnly(p, number(p.InSync < p.MinISR)) }},
		{name: "kafka_cluster_partition_atminisr", help: "1 when one more loss would refuse writes" + notLed, kind: gauge, summed: true,
			value: func(p *Partition) float64 { return leaderOnly(p, number(p.InSync == p.MinISR)) }},

		{name: "kafka_topic_partition_current_offset", help: "High watermark.", kind: gauge, by: theLeader, summed: true,
			value: func(p *Partition) float64 { return float64(p.HighWatermark) }},
		{name: "kafka_topic_partition_oldest_offset", help: "Log start offset.", kind: gauge, by: theLeader, summed: true,
			value: func(p *Partition) float64 { return float64(p.LogStart) }},
		{name: "kafka_cluster_partition_laststableoffsetlag", kind: gauge, by: theLeader, summed: true,
			help:  "Offsets that open transactions keep from readers of committed records. Their lag is that of the group minus this.",
			value: func(p *Partition) float64 { return float64(p.HighWatermark - p.LastStable) }},

		{name: "kafka_topic_partition_in_sync_replica", help: "In-sync replicas.", kind: gauge, by: oneBroker,
			value: func(p *Partition) float64 { return float64(p.InSync) }},
		{name: "kafka_topic_partition_leader", help: "Node id of the leader; -1: none.", kind: gauge, by: oneBroker,
			value: func(p *Partition) float64 { return float64(p.Leader) }},
		{name: "kafka_topic_partition_leader_is_preferred", help: "1 when the preferred replica leads.", kind: gauge, by: oneBroker,
			summed: true, value: func(p *Partition) float64 { return number(len(p.Assigned) > 0 && p.Leader == p.Assigned[0]) }},
		{name: "kafka_topic_partition_replicas", help: "Replicas.", kind: gauge, by: oneBroker,
			value: func(p *Partition) float64 { return float64(p.Replicas) }},
		{name: "kafka_topic_partition_under_replicated_partition",
			help: "1 when a replica is not in sync, other than the target of a reassignment.",
			kind: gauge, by: oneBroker, value: func(p *Partition) float64 { return number(p.isUnderReplicated()) }},
	}
}

// labelled is a partition with its index preformatted as a metric label.
type labelled struct {
	*Partition
	index string
}

// partitionsEmitted returns the partitions for which this broker emits metrics of the kind `by`, sorted by topic
// and index.
func (v *View) partitionsEmitted(by emittedBy) []labelled {
	list := make([]labelled, 0, len(v.Partitions))
	add := func(p *Partition) { list = append(list, labelled{p, strconv.Itoa(int(p.Index))}) }
	for i := range v.Partitions {
		// A partition that has just elected a leader may still be in v.Leaderless, and its series must not be
		// emitted twice.
		if p := &v.Partitions[i]; by == eachReplica || p.Leading && p.Leader != kafka.NoBroker {
			add(p)
		}
	}
	for i := 0; by == oneBroker && i < len(v.Leaderless); i++ {
		add(&v.Leaderless[i])
	}
	slices.SortFunc(list, func(a, b labelled) int { return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Index, b.Index)) })
	return list
}

// isCondensed reports whether this broker has more replicas than admin.metrics.partitions.max.
func (v *View) isCondensed() bool {
	return v.PartitionSeriesMax > 0 && len(v.Partitions) > v.PartitionSeriesMax
}

func (p *Partition) isUnhealthy() bool {
	return p.Leader == kafka.NoBroker || p.InSync < p.MinISR || p.isUnderReplicated() || p.Fault != ""
}

func partitionStreams(v *View) (streams []stream) {
	lists := [...][]labelled{eachReplica: v.partitionsEmitted(eachReplica), oneBroker: v.partitionsEmitted(oneBroker),
		theLeader: v.partitionsEmitted(theLeader)}
	condensed := v.isCondensed()
	for _, m := range partitionMetrics() {
		streams = append(streams, stream{m.kind, m.name, m.help, func(e *exposition) { m.put(e, lists[m.by], condensed) }})
	}
	weakAcks := func(e *exposition) {
		partitionMetric{summed: true, value: func(p *Partition) float64 { return float64(p.WeakZero) }}.
			put(e, lists[eachReplica], condensed, "acks", "0")
		partitionMetric{summed: true, value: func(p *Partition) float64 { return float64(p.WeakOne) }}.
			put(e, lists[eachReplica], condensed, "acks", "1")
	}
	counts := func(e *exposition) {
		for _, p := range lists[oneBroker] {
			if p.Index == 0 {
				e.put(float64(p.Siblings), "topic", p.Topic)
			}
		}
	}
	streams = append(streams,
		stream{counter, "holdfast_partition_weak_acks_total", "Produce requests that asked for less than acks=all.", weakAcks},
		stream{gauge, "kafka_topic_partitions", "Partitions of the topic, reported by the leader of the first one.", counts})
	return slices.Concat(streams, topicStreams(lists[eachReplica]), tierStreams(lists[theLeader]))
}

// put writes the metric's series for the listed partitions. The labels in `first` precede the partition and topic
// labels.
func (m partitionMetric) put(e *exposition, list []labelled, condensed bool, first ...string) {
	if condensed && m.summed {
		putSums(e, list, m.value, first...)
		return
	}
	labels := append(make([]string, 0, 2*labelsMax), first...)
	for _, p := range list {
		if !condensed || p.isUnhealthy() {
			e.put(m.value(p.Partition), append(labels, "partition", p.index, "topic", p.Topic)...)
		}
	}
}

// putSums writes one series per topic with the sum over its partitions. The list must be sorted by topic.
func putSums(e *exposition, list []labelled, value func(*Partition) float64, first ...string) {
	labels, sum := append(make([]string, 0, 2*labelsMax), first...), 0.0
	for i, p := range list {
		sum += value(p.Partition)
		if i+1 == len(list) || list[i+1].Topic != p.Topic {
			e.put(sum, append(labels, "topic", p.Topic)...)
			sum = 0
		}
	}
}

// topicStreams returns the per-topic metrics that Kafka dashboards expect, summed over this broker's replicas.
func topicStreams(replicas []labelled) []stream {
	sum := func(name, help string, count func(*Partition) int64) stream {
		value := func(p *Partition) float64 { return float64(count(p)) }
		return stream{counter, name, help, func(e *exposition) { putSums(e, replicas, value) }}
	}
	return []stream{
		sum("kafka_server_brokertopicmetrics_messagesin_total", "Records appended.", func(p *Partition) int64 { return p.In.Records }),
		sum("kafka_server_brokertopicmetrics_bytesin_total", "Bytes appended.", func(p *Partition) int64 { return p.In.Bytes }),
		sum("kafka_server_brokertopicmetrics_bytesout_total", "Bytes read by consumers.", func(p *Partition) int64 { return p.Out }),
		sum("kafka_server_brokertopicmetrics_totalproducerequests_total", "Batches received.",
			func(p *Partition) int64 { return p.Appends.Total }),
		sum("kafka_server_brokertopicmetrics_failedproducerequests_total", "Batches refused.",
			func(p *Partition) int64 { return p.Appends.Failed }),
		sum("kafka_server_brokertopicmetrics_totalfetchrequests_total", "Reads of a partition.",
			func(p *Partition) int64 { return p.Reads.Total }),
		sum("kafka_server_brokertopicmetrics_failedfetchrequests_total", "Refused reads of a partition.",
			func(p *Partition) int64 { return p.Reads.Failed }),
	}
}
