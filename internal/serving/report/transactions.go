package report

import (
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/protocol/kafka"
)

// TransactionStatus is the response of GET /v1/transactions. It lists the transactions that this broker
// coordinates, and those that are open in the partitions that it leads. Each list has the in-doubt transactions
// first, and then the oldest.
type TransactionStatus struct {
	Broker kafka.BrokerID `json:"broker"`
	healthcheck.Transactions
	// Hidden is the number of entries omitted because the lists were too long.
	Hidden int `json:"hidden,omitempty"`
}
