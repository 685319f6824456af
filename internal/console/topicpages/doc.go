// Package topicpages is the console's pages of topics, and of the brokers that hold them.
//
// What it is not: it changes nothing, and has no right of its own. Whether a user sees a topic, the brokers decide
// when its metadata is asked for. Ends of replicas, sizes and health take the right to describe the cluster.
//
// Invariants
//
//  1. Only the broker that serves a page can fail it. The others have answerMax, slow ones more, and what they have not
//     told is shown as unknown, never as zero or as healthy.
//  2. The pages of one topic ask about no other. Lists ask for offsets and sizes of the rows on the page only.
//  3. The ends of a partition are of one moment, the leader's.
//
// # File map
//
//	pages.go       the routes
//	fold.go        sums over all topics, also where they are too many to keep
//	ask.go         metadata; questions to several brokers
//	extent.go      offsets and sizes
//	presence.go    who is in sync by its own answer
//	list.go        the list of topics
//	topic.go       the pages of a topic and of a partition
//	replicas.go    what brokers tell of a partition, put together
//	waits.go       what an acknowledgement waits for
//	lanes.go       the picture of the replicas
//	promise.go     what an acknowledgement means; who writes with weak acks
//	findings.go    what the doctor says of a topic
//	settings.go    settings of a topic or a broker
//	compaction.go  how far each replica is compacted
//	brokers.go     the list of brokers
//	broker.go      the pages of one broker
//	words.go       remarks and lists for people
package topicpages
