package permit

import (
	"errors"

	"holdfast/internal/protocol/kafka"
)

// ErrUnconfirmed refuses a removal that goes by settings which may be outdated.
var ErrUnconfirmed = errors.New("no controller has confirmed that this broker has the newest settings")

// Confirmed is a time at which no settings were committed that are newer than those in effect here. What was due at
// that time may go, however long ago it is. The zero Confirmed allows nothing.
//
// The time has to be read first. A broker may hang between any two steps: with retention.ms raised at 12:00, one that
// confirms at 11:59 and reads its clock at 13:00 deletes an hour too much.
type Confirmed struct {
	at    kafka.Timestamp
	valid bool
}

// Confirm takes a time, the newest change of settings that a controller has named when it was asked after that time
// (controller.Confirmation), and the metadata offset that is in effect here.
func Confirm(at kafka.Timestamp, settings, applied kafka.Offset) (Confirmed, error) {
	if applied < settings {
		return Confirmed{}, ErrUnconfirmed
	}
	return Confirmed{at: at, valid: true}, nil
}

// Time is what age is measured by. The error is ErrUnconfirmed.
func (c Confirmed) Time() (kafka.Timestamp, error) {
	if !c.valid {
		return 0, ErrUnconfirmed
	}
	return c.at, nil
}
