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
