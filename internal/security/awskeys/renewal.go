package awskeys

import (
	"context"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"

	"holdfast/internal/platform/clock"
)

const (
	// renewAhead is how long before expiry a role's credentials are renewed.
	renewAhead = 5 * time.Minute
	// expiryMargin is how long credentials must still be valid, so that they outlast the request that they sign.
	expiryMargin = 10 * time.Second
	// While the old credentials are valid, a request waits at most renewalWait for new ones, and a failed renewal is
	// repeated after renewalPause. The SDK finishes a slow renewal in the background.
	renewalWait, renewalPause = time.Second, 10 * time.Second
)

// untilExpiry supplies the previous credentials until they expire if their renewal fails. The SDK's cache drops them as
// soon as the renewal is due. It is safe for concurrent use.
type untilExpiry struct {
	cache aws.CredentialsProvider // cache reports an expiry that is renewAhead earlier than the real one.
	clock clock.Clock

	mu      sync.Mutex
	last    aws.Credentials
	retryAt time.Time
}

// Retrieve implements aws.CredentialsProvider.
func (u *untilExpiry) Retrieve(ctx context.Context) (aws.Credentials, error) {
	u.mu.Lock()
	last, retryAt := u.last, u.retryAt
	u.mu.Unlock()
	now := u.clock.Now()
	isValid := last.CanExpire && now.Before(last.Expires.Add(renewAhead-expiryMargin))
	if isValid && now.Before(retryAt) {
		return last, nil
	}
	if isValid {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, renewalWait)
		defer cancel()
	}
	current, err := u.cache.Retrieve(ctx)
	u.mu.Lock()
	defer u.mu.Unlock()
	if err == nil {
		u.last = current
	} else if isValid {
		u.retryAt = u.clock.Now().Add(renewalPause)
		return last, nil
	}
	return current, err
}
