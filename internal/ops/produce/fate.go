package produce

import (
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
)

// fate is what became of a record.
type fate uint8

const (
	Acknowledged fate = iota
	Refused           // the broker, or the client before it was sent, said no
	UnknownFate       // sent, perhaps, and never answered
)

// ambiguous are errors that end a record without saying whether it is stored.
var ambiguous = []*kerr.Error{kerr.SaslAuthenticationFailed, kerr.UnsupportedSaslMechanism, kerr.IllegalSaslState,
	kerr.UnknownServerError, kerr.OutOfOrderSequenceNumber, kerr.UnknownProducerID, kerr.InvalidProducerEpoch, kerr.ProducerFenced}

func FateOf(err error) fate {
	if err == nil {
		return Acknowledged
	}
	var code *kerr.Error
	if errors.As(err, &code) && !code.Retriable && !slices.Contains(ambiguous, code) {
		return Refused
	}
	if code == nil && LacksPartition(err) {
		return Refused
	}
	return UnknownFate
}

// LacksPartition finds an error for which the client has no name: a partition that does not exist, before
// anything was sent.
func LacksPartition(err error) bool {
	return strings.Contains(err.Error(), "invalid record partitioning choice")
}
