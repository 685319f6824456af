package produce

import (
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
)

// outcome says whether a produced record was stored.
type outcome uint8

const (
	Acknowledged   outcome = iota
	Refused                // Refused means that the broker, or the client before sending, rejected the record.
	UnknownOutcome         // UnknownOutcome means that the record may have been sent and stored, but was not acknowledged.
)

// ambiguousErrors lists the non-retriable errors that fail a record without proving that it was not stored.
var ambiguousErrors = []*kerr.Error{kerr.SaslAuthenticationFailed, kerr.UnsupportedSaslMechanism, kerr.IllegalSaslState,
	kerr.UnknownServerError, kerr.OutOfOrderSequenceNumber, kerr.UnknownProducerID, kerr.InvalidProducerEpoch, kerr.ProducerFenced}

func OutcomeOf(err error) outcome {
	if err == nil {
		return Acknowledged
	}
	var code *kerr.Error
	if errors.As(err, &code) && !code.Retriable && !slices.Contains(ambiguousErrors, code) {
		return Refused
	}
	if code == nil && LacksPartition(err) {
		return Refused
	}
	return UnknownOutcome
}

// LacksPartition reports whether the client rejected a record before sending it because its partition does not
// exist. It matches the message text, because franz-go exports no error value for this case.
func LacksPartition(err error) bool {
	return strings.Contains(err.Error(), "invalid record partitioning choice")
}
