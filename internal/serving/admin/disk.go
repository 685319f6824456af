package admin

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/procfs"
)

// diskCollector gives what Linux counts of this process, under Kafka's names. There
// is nothing where the system does not count.
type diskCollector struct{}

// Describe implements prometheus.Collector.
func (diskCollector) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (diskCollector) Collect(ch chan<- prometheus.Metric) {
	self, err := procfs.Self()
	if err != nil {
		return
	}
	count, err := self.IO()
	if err != nil {
		return
	}
	e := emitter{ch: ch}
	e.gauge("kafka_server_kafkaserver_linux_disk_read_bytes", "Bytes read from disk by this process.", float64(count.ReadBytes))
	e.gauge("kafka_server_kafkaserver_linux_disk_write_bytes", "Bytes written to disk by this process.", float64(count.WriteBytes))
}
