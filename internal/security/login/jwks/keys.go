package jwks

import (
	"context"
	"crypto/x509"
	"log/slog"
	"net/http"
	"net/url"
	"sync"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/platform/vnet"
	"holdfast/internal/security/login"
)

// Options configures Keys. All fields except RootCAs and Proxy are required.
type Options struct {
	URL     string // an https, http or file URL, already validated by package config
	Refresh time.Duration
	FS      vfs.FS
	Net     vnet.Net
	Clock   clock.Clock
	Log     *slog.Logger
	// RootCAs returns the CAs for verifying an HTTPS server, and is called for each fetch. Nil selects the system's
	// CAs.
	RootCAs func() (*x509.CertPool, error)
	// Proxy returns the proxy for an HTTPS request. Nil means no proxy.
	Proxy func(*http.Request) (*url.URL, error)
}

// Keys caches the JSON Web Key Set from one URL. It is safe for concurrent use.
type Keys struct {
	o      Options
	source *url.URL
	wake   chan struct{} // signals Run to fetch the keys now; capacity 1

	mu struct {
		sync.Mutex
		set     login.KeySet
		looked  time.Time     // when the last fetch finished
		failed  int           // the number of consecutive failed fetches
		changed chan struct{} // closed when the next fetch finishes
	}
}

const (
	// refetchIntervalMin is how long after a fetch a token with an unknown key may trigger another fetch.
	refetchIntervalMin = 30 * time.Second
	// backoffMin and backoffMax bound the exponential backoff after failed fetches.
	backoffMin = time.Second
	backoffMax = time.Minute
)

// New returns an empty key cache. The caller must run Run to load the keys.
func New(o Options) (*Keys, error) {
	source, err := url.Parse(o.URL)
	if err != nil {
		return nil, err
	}
	k := &Keys{o: o, source: source, wake: make(chan struct{}, 1)}
	k.mu.changed = make(chan struct{})
	return k, nil
}

// Current returns the cached key set. It never waits for a fetch.
func (k *Keys) Current() login.KeySet {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.mu.set
}

// IsFailing reports whether the most recent fetch of the key set failed. It never waits for a fetch.
func (k *Keys) IsFailing() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.mu.failed > 0
}

// Refetch triggers a fetch, waits for it, and returns the cached key set. Call it when a token is signed with an
// unknown key. It does not wait if the last fetch is too recent or `gone` is closed, but the result may still be
// newer than the caller's keys.
func (k *Keys) Refetch(gone <-chan struct{}) login.KeySet {
	if next := k.requestFetch(); next != nil {
		select {
		case <-next:
		case <-gone:
		}
	}
	return k.Current()
}

// requestFetch asks Run for a fetch, and returns a channel that is closed when the fetch finishes. It returns nil
// if the last fetch is too recent to allow another.
func (k *Keys) requestFetch() <-chan struct{} {
	k.mu.Lock()
	defer k.mu.Unlock()
	least := refetchIntervalMin
	if k.mu.set.Len() == 0 { // Skip the minimum interval, because no client can authenticate until some keys are loaded.
		least = 0
	}
	if !k.mu.looked.IsZero() && k.o.Clock.Since(k.mu.looked) < max(least, retryBackoff(k.mu.failed)) {
		return nil
	}
	clock.Signal(k.wake)
	return k.mu.changed
}

// retryBackoff returns the delay before the next fetch after `failed` consecutive failures.
func retryBackoff(failed int) time.Duration {
	if failed == 0 {
		return 0
	}
	return min(backoffMin<<min(failed-1, 10), backoffMax)
}

// refresh fetches the key set once, updates the cache on success, and wakes the callers that wait in Refetch.
func (k *Keys) refresh(ctx context.Context) {
	set, err := k.read(ctx)
	k.mu.Lock()
	defer k.mu.Unlock()
	k.mu.looked = k.o.Clock.Now()
	if err != nil {
		if k.mu.failed++; k.mu.failed == 1 {
			k.o.Log.Error("the keys of OAUTHBEARER cannot be read; known ones go on to count", "source", k.source.Redacted(),
				"known", k.mu.set.Len(), "error", err)
		}
	} else {
		if k.mu.failed > 0 || k.mu.set.Len() == 0 {
			k.o.Log.Info("the keys of OAUTHBEARER were read", "source", k.source.Redacted(), "keys", set.Len())
		}
		k.mu.set, k.mu.failed = set, 0
	}
	select {
	case <-k.wake: // This fetch also satisfies requests that arrived while it ran.
	default:
	}
	close(k.mu.changed)
	k.mu.changed = make(chan struct{})
}

// nextFetchDelay returns the time until the next scheduled fetch: the backoff after a failure, and otherwise the
// refresh interval.
func (k *Keys) nextFetchDelay() time.Duration {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.mu.failed > 0 {
		return retryBackoff(k.mu.failed)
	}
	return k.o.Refresh
}
