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

// Options are what a set of keys is made of. All fields but the last two are set.
type Options struct {
	URL     string // https, http or file; the configuration has checked it
	Refresh time.Duration
	FS      vfs.FS
	Net     vnet.Net
	Clock   clock.Clock
	Log     *slog.Logger
	// Authorities are whom an https server needs its certificate from, asked for each look. Nil: the system's.
	Authorities func() (*x509.CertPool, error)
	// Proxy is that of a request by https. Nil: there is none.
	Proxy func(*http.Request) (*url.URL, error)
}

// Keys are the keys of one source. It is safe for concurrent use.
type Keys struct {
	o      Options
	source *url.URL
	wake   chan struct{} // capacity 1: somebody wants newer keys

	mu struct {
		sync.Mutex
		set     login.KeySet
		looked  time.Time     // the last look
		failed  int           // looks in a row
		changed chan struct{} // closed after the next look
	}
}

const (
	// unknownPause is the least time between two looks for keys that are not in the set.
	unknownPause = 30 * time.Second
	// pauseMin and pauseMax are how long a source is left alone that has failed.
	pauseMin = time.Second
	pauseMax = time.Minute
)

// New makes keys that Run reads.
func New(o Options) (*Keys, error) {
	source, err := url.Parse(o.URL)
	if err != nil {
		return nil, err
	}
	k := &Keys{o: o, source: source, wake: make(chan struct{}, 1)}
	k.mu.changed = make(chan struct{})
	return k, nil
}

// Now returns the keys in force. It never waits.
func (k *Keys) Now() login.KeySet {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.mu.set
}

// IsFailing reports whether the last look at the source has failed. It never waits.
func (k *Keys) IsFailing() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.mu.failed > 0
}

// Newer returns the keys in force after another look, which it asks for and awaits, because a token
// has a key that is not known. It does not wait when the last look is too young or gone is closed:
// even so there may be other keys than those that the caller had.
func (k *Keys) Newer(gone <-chan struct{}) login.KeySet {
	if next := k.ask(); next != nil {
		select {
		case <-next:
		case <-gone:
		}
	}
	return k.Now()
}

// ask returns what is closed after the next look, or nil when the last one is too young for another.
func (k *Keys) ask() <-chan struct{} {
	k.mu.Lock()
	defer k.mu.Unlock()
	least := unknownPause
	if k.mu.set.Len() == 0 { // nobody can log in before there are any
		least = 0
	}
	if !k.mu.looked.IsZero() && k.o.Clock.Since(k.mu.looked) < max(least, pause(k.mu.failed)) {
		return nil
	}
	clock.Signal(k.wake)
	return k.mu.changed
}

// pause is how long a source is left alone after so many failures in a row.
func pause(failed int) time.Duration {
	if failed == 0 {
		return 0
	}
	return min(pauseMin<<min(failed-1, 10), pauseMax)
}

// look reads the source once.
func (k *Keys) look(ctx context.Context) {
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
	case <-k.wake: // whoever asked meanwhile has the answer
	default:
	}
	close(k.mu.changed)
	k.mu.changed = make(chan struct{})
}

// wait is how long the next look may wait if nobody asks for one.
func (k *Keys) wait() time.Duration {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.mu.failed > 0 {
		return pause(k.mu.failed)
	}
	return k.o.Refresh
}
