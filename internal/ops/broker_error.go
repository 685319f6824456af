package ops

import "holdfast/internal/ops/display"

// BrokerError is an error code returned by a broker, together with the broker's error message.
type BrokerError struct {
	Err     error
	Message string
}

func (e *BrokerError) Error() string { return display.Detailed(e.Err, e.Message) }

func (e *BrokerError) Unwrap() error { return e.Err }
