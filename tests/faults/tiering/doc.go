// Package tiering tests tiered storage with three broker processes and the S3 server Garage.
//
// Each broker has a disk that is little larger than its reserve. Plain and transactional producers write ten times
// what the disks have room for, while brokers are killed and the store stalls. The test requires:
//
//  1. franz-go, librdkafka and the Java consumer each read every acknowledged record once, at its offset and in order,
//     and read no aborted record.
//  2. Look-ups by time find the same records as in an untiered copy of the topic.
//  3. After all disks are wiped, a new cluster with equally small disks restores the topic from the bucket alone. The
//     three clients then read every record that was committed when the last restore point began.
//  4. After the new cluster has claimed the archive, it takes more writes than its disks can hold, and keeps the history.
//
// A second test measures how soon a new cluster serves the history of 100 partitions. A third has many consumers
// replay 200 partitions from one broker, and checks their connections and the broker's memory.
package tiering
