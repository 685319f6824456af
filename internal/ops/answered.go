package ops

import "holdfast/internal/ops/display"

// Answered is an error of a broker with what it said.
type Answered struct {
	Err     error
	Message string
}

func (e *Answered) Error() string { return display.Detailed(e.Err, e.Message) }

func (e *Answered) Unwrap() error { return e.Err }
