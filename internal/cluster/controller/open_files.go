package controller

import (
	"holdfast/internal/config"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

// offsetsTopic is made at the first request of a group. It must find room then.
const offsetsTopic = kafka.OffsetsTopic

// checkOpenFiles refuses partitions that the brokers could not keep open. The limit is that
// of the node that decides; brokers are taken to be alike, and one that can open fewer
// leaves the rest closed and says so. Replicas are spread evenly, so that the sum counts.
func (d *decision) checkOpenFiles(topic string, partitions, factor int) *Error {
	hosts, most := len(d.image.Hosts()), config.LogsMax(d.in.OpenFiles)
	if most == 0 || hosts == 0 || kafka.IsInternalTopic(topic) {
		return nil
	}
	if d.replicas == 0 {
		d.replicas = d.image.ReplicaCount()
	}
	replicas := d.replicas - purgeableTotals(d.image).Replicas + partitions*factor + d.internalReserve()
	if replicas > most*hosts {
		return refuse(kafka.ErrPolicyViolation, "the cluster would have %d replicas on %s, with those of the internal topics, "+
			"but a broker keeps at most %d open, because %s",
			replicas, units.Plural(hosts, "broker"), most, config.RaiseOpenFiles(d.in.OpenFiles))
	}
	d.replicas += partitions * factor
	return nil
}

// internalReserve counts the replicas of the internal topics that are not made yet.
func (d *decision) internalReserve() (replicas int) {
	s, hosts := d.settings(), len(d.image.Hosts())
	if d.image.TopicByName(offsetsTopic) == nil {
		replicas += s.OffsetsPartitions * max(s.OffsetsReplicationFactor, s.DefaultInternalFactor(hosts))
	}
	if d.image.TopicByName(kafka.TransactionsTopic) == nil {
		replicas += s.Transactions.Partitions * s.TransactionsFactor(hosts)
	}
	return replicas
}
