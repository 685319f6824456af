// Package shares compares Holdfast's share groups with those of Apache Kafka 4.4, request by request.
//
// A scene is a sequence of raw requests. Kafka's response to each step (error codes, acquired offsets, delivery
// counts) is recorded in testdata/kafka.txt. TestSameAnswersAsKafka replays the scenes on an in-memory broker and
// requires the same responses, except for the differences listed in differences_test.go. After changing the scenes,
// record the file again from real Kafka:
//
//	go test -tags rig -run TestKafkaAnswersAsRecorded ./tests/compat/shares -record
package shares
