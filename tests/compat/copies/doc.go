// Package copies checks that clients cannot tell a copied or evicted record from the original.
//
// TestCopiesReadLikeKafka writes the same short histories to Apache Kafka 4.4 and to Holdfast, and then mirrors,
// promotes, restores and evicts them. Each client runs three times in a group of its own for each place:
//
//  1. It reads the first two records at the origin, so that its committed offset has a real leader epoch.
//  2. It reads the rest of the history from the copy, or after the eviction.
//  3. It restarts after one more record was written.
//
// The records, the final position and the committed offset of each run must equal those of the same client in a plain
// topic of Kafka, except for the listed differences. The test needs Java, Maven and Python, and fetches Kafka and
// confluent-kafka on its first run:
//
//	go test -count 1 -tags rig -run TestCopiesReadLikeKafka ./tests/compat/copies
//
// File map:
//
//	copies_test.go       the three runs, and the comparison
//	histories_test.go    what is written
//	places_test.go       the clusters, and how records get to each place
//	readers_test.go      the clients, and the programs of Java and librdkafka in testdata
//	franz_test.go        franz-go's group consumer
//	brod_test.go         a reader that follows the rules of Erlang's brod
//	differences_test.go  the differences that docs/guide/differences.md lists
package copies
