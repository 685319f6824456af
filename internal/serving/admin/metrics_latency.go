package admin

import (
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"holdfast/internal/platform/latency"
	"holdfast/internal/protocol/kafka"
)

// Latency holds the latency histograms of a broker.
type Latency struct {
	Requests   map[string]latency.Cumulative // Requests is keyed by the name of the API.
	Fsync      latency.Cumulative
	SlowFsyncs time.Duration // SlowFsyncs is the total time of the slow ones.
	Followers  map[kafka.BrokerID]latency.Cumulative
}

// latency labels the causes of slow writes with broker ids, so that a query names the broker without a join.
func (e emitter) latency(v *View) {
	if v.Latency == nil {
		return
	}
	l, self := v.Latency(), fmt.Sprint(v.Broker)
	for api, h := range l.Requests {
		e.histogram("holdfast_request_seconds", "Time from reading a client's request until its response begins to be sent, for Produce, "+
			"Fetch, OffsetCommit, EndTxn and other. It excludes throttling, and long polls such as a fetch's wait for records.",
			h, prometheus.Labels{"api": api})
	}
	e.histogram("holdfast_fsync_seconds", "Time that this broker's disk takes to make records durable: each group commit, and each "+
		"sync of large batches in their segments.", l.Fsync, prometheus.Labels{"broker": self})
	e.counter("holdfast_slow_fsync_seconds_total", "Time spent in fsyncs of over 50 ms. Its rate is about the share of writes that "+
		"meet one, so it shows a disk that stalls now and then.", l.SlowFsyncs.Seconds(), "broker", self)
	for id, h := range l.Followers {
		e.histogram("holdfast_follower_wait_seconds", "How long a write waits for an in-sync follower's link and disk after the leader's "+
			"own fsync, or after its append in page-cache mode. Each partition times one write per follower at once.", h,
			prometheus.Labels{"leader": self, "follower": fmt.Sprint(id)})
	}
}

func (e emitter) histogram(name, help string, h latency.Cumulative, labels prometheus.Labels) {
	e.ch <- prometheus.MustNewConstHistogram(prometheus.NewDesc(name, help, nil, labels), h.Count, h.Seconds, h.AtMost)
}
