package admin

import "holdfast/internal/protocol/kafka"

// WeakAckStatus is the response of GET /v1/weak-acks, which accepts a Selection. It counts the produce requests
// with acks=0 or acks=1 since this broker started. Topics without such requests are omitted.
type WeakAckStatus struct {
	Broker  kafka.BrokerID      `json:"broker"`
	Topics  map[string]WeakAcks `json:"topics"`
	Clients []WeakClient        `json:"clients"`
}

func weakAckStatus(v View) WeakAckStatus {
	s := WeakAckStatus{Broker: v.Broker, Topics: map[string]WeakAcks{}, Clients: append([]WeakClient{}, v.WeakClients...)}
	for i := range v.Partitions {
		if p := &v.Partitions[i]; p.WeakZero+p.WeakOne > 0 {
			sum := s.Topics[p.Topic]
			s.Topics[p.Topic] = WeakAcks{Zero: sum.Zero + p.WeakZero, One: sum.One + p.WeakOne}
		}
	}
	return s
}
