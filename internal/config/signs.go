package config

import "time"

// DropDetection holds the settings with which a broker collects evidence that producers have dropped records.
type Signs struct {
	Telemetry bool
	Patience  time.Duration
	Retention time.Duration
}

// These are the keys of the settings for detecting records that producers drop.
const (
	TelemetryKey      = "client.telemetry.enable"
	SignsPatienceKey  = "producer.signs.patience.ms"
	SignsRetentionKey = "producer.signs.retention.ms"
)
