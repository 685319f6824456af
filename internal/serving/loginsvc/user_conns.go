package loginsvc

import (
	"sync"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/security/login"
)

// UserConns indexes the authenticated connections by user, so that a deleted user's connections can be closed.
// Rejecting the next request would not be enough, because a waiting fetch would still receive records.
//
// Deviations from Apache Kafka:
//   - Kafka keeps a deleted user's connections open until they have to re-authenticate.
type UserConns[C comparable] struct {
	mu     sync.Mutex
	byUser map[string]map[C]struct{}
}

// Add registers a connection that has authenticated with the credential `proved`. It fails if that credential has
// been deleted or changed meanwhile. The metadata is read under the lock, so that either Add or TakeDeleted sees a
// concurrent deletion.
func (l *UserConns[C]) Add(c C, proved *meta.Credential, image func() *meta.Image) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now := image().Credential(proved.User, proved.Mechanism); now == nil || string(now.StoredKey) != string(proved.StoredKey) {
		return &login.RefusedError{User: proved.User, Why: "the user was deleted, or its password changed, during the login"}
	}
	if l.byUser == nil {
		l.byUser = map[string]map[C]struct{}{}
	}
	if l.byUser[proved.User] == nil {
		l.byUser[proved.User] = map[C]struct{}{}
	}
	l.byUser[proved.User][c] = struct{}{}
	return nil
}

// Remove unregisters a closed connection.
func (l *UserConns[C]) Remove(c C, user string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.byUser[user], c)
	if len(l.byUser[user]) == 0 {
		delete(l.byUser, user)
	}
}

// TakeDeleted removes and returns the connections of users who have no SCRAM credential left, each with its user
// name.
func (l *UserConns[C]) TakeDeleted(image *meta.Image) map[C]string {
	l.mu.Lock()
	defer l.mu.Unlock()
	found := map[C]string{}
	for user, conns := range l.byUser {
		if image.Credential(user, meta.SCRAMSHA256) != nil || image.Credential(user, meta.SCRAMSHA512) != nil {
			continue
		}
		for c := range conns {
			found[c] = user
		}
		delete(l.byUser, user)
	}
	return found
}
