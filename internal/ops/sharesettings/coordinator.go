package sharesettings

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// coordinatorTries limits the attempts of AtCoordinator.
const coordinatorTries = 5

// AtCoordinator calls `send`, which sends a repeatable request to a share group's coordinator, and repeats the call if
// the coordinator has moved or is loading. For AlterShareGroupOffsets and DeleteShareGroupOffsets, franz-go neither
// retries nor forgets the old coordinator.
func AtCoordinator(ctx context.Context, adm *kadm.Client, group string, send func() error) error {
	for try := 1; ; try++ {
		err := send()
		isRetriable := errors.Is(err, kerr.NotCoordinator) || errors.Is(err, kerr.CoordinatorLoadInProgress) ||
			errors.Is(err, kerr.CoordinatorNotAvailable)
		if !isRetriable || try == coordinatorTries {
			return err
		}
		// The result is not needed. For this request, franz-go finds the new coordinator, and waits while it is loading.
		Offsets(ctx, adm, group)
	}
}
