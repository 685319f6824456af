package admin

// Producers holds the memory usage of the idempotent producer state in this broker's partitions.
type Producers struct {
	Bytes, Max int64
	Forgotten  int64
}

func (e emitter) producers(p *Producers) {
	e.gauge("holdfast_producer_state_bytes", "Memory in which the partitions here remember producers.", float64(p.Bytes))
	e.gauge("holdfast_producer_state_max_bytes", "The setting producer.state.max.bytes. Above it, new producers wait.", float64(p.Max))
	e.counter("holdfast_producer_state_forgotten_total", "Silent producers that a partition has forgotten to stay within "+
		"producer.state.max.bytes.",
		float64(p.Forgotten))
}
