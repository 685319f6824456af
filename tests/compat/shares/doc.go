// Package shares compares the share groups of Holdfast with those of Apache Kafka 4.4, request by request.
//
// A scene is a sequence of raw requests. What Kafka answers to each step (codes, acquired offsets, delivery counts) is in
// testdata/kafka.txt. TestSameAnswersAsKafka plays the scenes on a broker in memory, and demands the same answers, but for the table
// in differences_test.go. After a change of the scenes, real Kafka writes the file again:
//
//	go test -tags rig -run TestKafkaAnswersAsRecorded ./tests/compat/shares -update
package shares
