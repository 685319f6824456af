package permit

import (
	"errors"

	"holdfast/internal/protocol/kafka"
)

// ErrUnconfirmed is returned for a removal that depends on settings which may be out of date on this broker.
var ErrUnconfirmed = errors.New("no controller has confirmed that this broker has the newest settings")

// Confirmed is a time at which this broker's settings are known to have been the newest committed settings. Data
// that was due for removal at that time may be removed, however long ago that was. The zero Confirmed allows no
// removal.
//
// The time must be read before asking the controller, because a broker may hang between any two steps. If
// retention.ms is raised at 12:00, a broker that confirms at 11:59 and reads its clock at 13:00 deletes an hour too
// much.
type Confirmed struct {
	at    kafka.Timestamp
	valid bool
}

// Confirm returns a Confirmed for the time `at` if this broker has applied the newest settings. The parameter
// `settings` is the metadata offset of the newest settings change, from a controller that was asked after `at`
// (controller.Confirmation). The parameter `applied` is the metadata offset that this broker has applied.
func Confirm(at kafka.Timestamp, settings, applied kafka.Offset) (Confirmed, error) {
	if applied < settings {
		return Confirmed{}, ErrUnconfirmed
	}
	return Confirmed{at: at, valid: true}, nil
}

// Time returns the confirmed time, against which the age of data is measured. It returns ErrUnconfirmed for the
// zero Confirmed.
func (c Confirmed) Time() (kafka.Timestamp, error) {
	if !c.valid {
		return 0, ErrUnconfirmed
	}
	return c.at, nil
}
