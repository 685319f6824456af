// Package topicpages provides the web console's pages for topics, partitions and brokers. Package pages adds them
// to the console.
//
// The pages change nothing and have no permissions of their own. The brokers decide whether a user may see a topic
// when its metadata is requested. Replica end offsets, sizes and health require DESCRIBE permission on the cluster.
//
// # Invariants
//
//   - A page fails only if the broker that serves it fails. Other brokers get brokerTimeout to respond, or longer
//     if they are known to be slow. Data that a broker did not report is shown as unknown, never as zero or as
//     healthy.
//   - The pages of one topic request no data about other topics. Lists request offsets and sizes only for the rows
//     on the current page, unless they are sorted by size.
//   - The end offsets of a partition's replicas come from the leader's report where there is one, so they are from
//     the same moment.
//
// # File map
//
//	pages.go          the routes
//	fold.go           aggregating over all topics, even if their metadata is too large to cache
//	query.go          topic metadata, and requests to several brokers
//	offsets.go        partition offsets and replica sizes
//	liveness.go       which ISR members are down or unresponsive
//	list.go           the topic list
//	list_order.go     sorting the topic list
//	list_retention.go the cleanup policy and the retention in the topic list
//	topic.go          the pages of a topic and of a partition
//	traffic.go        the charts of a topic's traffic
//	actions.go        the buttons that lead to changes of a topic
//	replicas.go       the displayed state of a partition and its replicas
//	write_status.go   what a write waits for, or why writes are refused
//	replica_chart.go  the chart of a partition's replicas
//	durability.go     a topic's durability settings, and producers that use acks=0 or acks=1
//	findings.go       the doctor's findings for a topic
//	settings.go       the settings of a topic or a broker
//	compaction.go     the compaction progress of each replica
//	tier.go           where the records of tiered partitions are
//	brokers.go        the broker list
//	broker.go         the pages of one broker
//	format.go         status labels and text formatting
package topicpages
