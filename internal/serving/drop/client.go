package drop

import (
	"fmt"
	"slices"
	"strings"
)

// Client describes the application behind a producer. If several applications share a client id, it describes the
// one seen last.
type Client struct {
	Host string `json:"host"`
	// Software and Version are the values that the client reports (KIP-511). KafkaJS and old clients report none.
	Software string   `json:"software"`
	Version  string   `json:"version"`
	Delivery Delivery `json:"delivery"` // Empty if no batch from the client has been seen.
}

// Delivery is the delivery guarantee that a producer has configured.
type Delivery string

// The delivery guarantees are listed from weakest to strongest. The first three are without idempotence, and the
// last two imply acks=all.
const (
	AcksZero      Delivery = "acks=0"
	AcksOne       Delivery = "acks=1"
	AcksAll       Delivery = "acks=all"
	Idempotent    Delivery = "idempotent"
	Transactional Delivery = "transactional"
)

// These are the software names of the client libraries whose retry behaviour this package knows.
const (
	Java        = "apache-kafka-java"
	FranzGo     = "kgo"
	KafkaPython = "kafka-python"
)

// splits reports whether the client splits a batch that is too large and resends its records in smaller batches.
func (c Client) splits() bool {
	return c.Software == Java || c.Software == KafkaPython && c.isAtLeast(3, 0, 0)
}

// hasTrackableRetries reports whether the client retries a batch on the same partition with the same sequence
// numbers. KafkaJS, which reports no software name, chooses the partitions again.
func (c Client) hasTrackableRetries() bool { return c.Delivery == Idempotent && c.Software != "" }

// reusesSequences reports whether the client assigns the sequence numbers of failed records to later records, and
// never modifies a batch that it retries.
func (c Client) reusesSequences() bool { return c.Software == FranzGo }

// HasTelemetry reports whether the client counts its failed records and can safely be asked to push that metric. An
// older Java consumer may block for 30 s on its last push when it closes (KAFKA-17731).
func (c Client) HasTelemetry() bool {
	// Confluent's builds have their own version numbers.
	if strings.HasSuffix(c.Version, "-ccs") || strings.HasSuffix(c.Version, "-ce") {
		return c.Software == Java && c.isAtLeast(7, 9, 1)
	}
	return c.Software == Java && c.isAtLeast(3, 9, 1)
}

func (c Client) isAtLeast(version ...int) bool {
	own := make([]int, 3)
	_, err := fmt.Sscanf(c.Version, "%d.%d.%d", &own[0], &own[1], &own[2])
	return err == nil && slices.Compare(own, version) >= 0
}
