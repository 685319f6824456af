package admin

import "holdfast/internal/serving/report"

func weakAckStatus(v View) report.WeakAckStatus {
	s := report.WeakAckStatus{Broker: v.Broker, Topics: map[string]report.WeakAcks{},
		Clients: append([]report.WeakClient{}, v.WeakClients...)}
	for i := range v.Partitions {
		if p := &v.Partitions[i]; p.WeakZero+p.WeakOne > 0 {
			sum := s.Topics[p.Topic]
			s.Topics[p.Topic] = report.WeakAcks{Zero: sum.Zero + p.WeakZero, One: sum.One + p.WeakOne}
		}
	}
	return s
}
