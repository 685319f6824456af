// Package settings compares how Holdfast and Apache Kafka 4.4 describe their settings, and which values they accept.
//
// The tests without a build tag run an in-memory broker against Kafka's recorded answers. They fail for a difference
// that testdata/differences.txt does not list with a reason, and for a listed one that no longer exists.
//
//	testdata/described.txt  what DescribeConfigs and CreateTopics answer, without synonyms and documentation
//	testdata/accepted.txt   the bounds and words that Kafka accepts in its file, and for a topic, a group or the cluster
//
// This command checks the recordings against a real Kafka. With -update, it renews them:
//
//	go test -tags rig -run TestKafkaAnswersAsRecorded ./tests/compat/settings
package settings
