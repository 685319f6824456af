package ops

import "holdfast/internal/ops/display"

// BrokerError is an error code returned by a broker, together with the broker's error message.
type BrokerError struct {
	Err     error
	Message string
}

func (e *BrokerError) Error() string { return display.Detailed(e.Err, e.Message) }

func (e *BrokerError) Unwrap() error { return e.Err }

// BrokerErrorOf combines an error code and the broker's message into one error. It returns nil if `code` is nil.
func BrokerErrorOf(code error, message string) error {
	if code == nil {
		return nil
	}
	return &BrokerError{Err: code, Message: message}
}

// WithoutMessage returns the error code of a BrokerError, by which commands choose their advice. It returns any other
// error as it is.
func WithoutMessage(err error) error {
	if e, ok := err.(*BrokerError); ok {
		return e.Err
	}
	return err
}
