package operation

import (
	"time"

	"holdfast/internal/protocol/kafka"
)

const (
	// LogLevelUsually is how long a log level lasts unless the request says otherwise. Kafka's tools cannot say.
	LogLevelUsually = 15 * time.Minute
	// LogLevelAtMost is the longest time for which a log level can be set.
	LogLevelAtMost = 24 * time.Hour
)

// LogLevelChange sets the log level of one member for some time. An empty Level ends such a change.
type LogLevelChange struct {
	Broker kafka.BrokerID `json:"broker"`
	Level  string         `json:"level,omitempty"`
	ForMs  int64          `json:"for_ms,omitempty"`
}

// LogLevel is the log level of one member, by Kafka's names.
type LogLevel struct {
	Level string `json:"level"`
	// Until is when the level goes back to Usual, the one that the member was started with. It is zero if no change is in force.
	Until time.Time `json:"until,omitzero"`
	Usual string    `json:"usual_level"`
}

// GetLogLevel and SetLogLevel return the level that is in force afterwards.
var (
	GetLogLevel = Define[kafka.BrokerID, LogLevel]("broker.log-level")
	SetLogLevel = Define[LogLevelChange, LogLevel]("broker.set-log-level")
)
