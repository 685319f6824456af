package ops

import (
	"errors"
	"io"

	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/platform/vnet"
)

// IsUnavailable reports whether an error means that the connection to a broker failed, or that a partition has no
// working leader on that broker.
func IsUnavailable(err error) bool {
	return vnet.IsRefused(err) || vnet.IsReset(err) || errors.Is(err, io.EOF) ||
		errors.Is(err, kerr.LeaderNotAvailable) || errors.Is(err, kerr.NotLeaderForPartition) || errors.Is(err, kerr.KafkaStorageError)
}
