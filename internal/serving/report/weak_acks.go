package report

import "holdfast/internal/protocol/kafka"

// WeakAckStatus is the response of GET /v1/weak-acks, which accepts a Selection. It counts the produce requests
// with acks=0 or acks=1 since this broker started. Topics without such requests are omitted.
type WeakAckStatus struct {
	Broker  kafka.BrokerID      `json:"broker"`
	Topics  map[string]WeakAcks `json:"topics"`
	Clients []WeakClient        `json:"clients"`
}

// WeakClient counts the batches of one client for one topic that asked for less
// than acks=all.
type WeakClient struct {
	Topic    string `json:"topic"`
	ClientID string `json:"client_id"`
	Acks     int16  `json:"acks"`
	Batches  int64  `json:"batches"`
}

// WeakAcks counts produce requests that asked for less than acks=all.
type WeakAcks struct {
	Zero int64 `json:"acks_0"`
	One  int64 `json:"acks_1"`
}
