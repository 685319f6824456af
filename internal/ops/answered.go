package ops

import "holdfast/internal/ops/display"

// BrokerError is an error code returned by a broker, together with the broker's error message.
type Answered struct {
	Err     error
	Message string
}

func (e *Answered) Error() string { return display.Detailed(e.Err, e.Message) }

func (e *Answered) Unwrap() error { return e.Err }
