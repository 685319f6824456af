package ops

import (
	"errors"
	"io"

	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/platform/vnet"
)

// IsAway reports whether a broker did not answer, or knows no leader.
func IsAway(err error) bool {
	return vnet.IsRefused(err) || vnet.IsReset(err) || errors.Is(err, io.EOF) ||
		errors.Is(err, kerr.LeaderNotAvailable) || errors.Is(err, kerr.NotLeaderForPartition) || errors.Is(err, kerr.KafkaStorageError)
}
