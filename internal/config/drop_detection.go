package config

import "time"

// DropDetection holds the settings with which a broker collects evidence that producers have dropped records.
type DropDetection struct {
	Telemetry    bool
	RetryTimeout time.Duration
	Retention    time.Duration
}

// These are the keys of the settings for detecting records that producers drop.
const (
	TelemetryKey     = "client.telemetry.enable"
	DropTimeoutKey   = "producer.signs.patience.ms"
	DropRetentionKey = "producer.signs.retention.ms"
)

func dropDetectionOf(v map[string]Value) DropDetection {
	return DropDetection{
		Telemetry:    v[TelemetryKey].Bool,
		RetryTimeout: millis(v[DropTimeoutKey].Int),
		Retention:    millis(v[DropRetentionKey].Int),
	}
}
