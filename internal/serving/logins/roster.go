package logins

import (
	"sync"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/security/login"
)

// Roster has the connections of the cluster's users, so that those of a deleted user can be
// ended. To refuse its next request would not do: a fetch that waits still gets records.
//
// Deviations from Apache Kafka:
//   - There, the connections of a deleted user stay open until they have to log in again.
type Roster[C comparable] struct {
	mu     sync.Mutex
	byUser map[string]map[C]struct{}
}

// Add notes a connection that has proved to know the password of a credential, if that is still
// the user's. image is asked under the lock, so that a deletion is seen here or by Orphans.
func (l *Roster[C]) Add(c C, proved *meta.Credential, image func() *meta.Image) error {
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

// Remove forgets a connection that has ended.
func (l *Roster[C]) Remove(c C, user string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.byUser[user], c)
	if len(l.byUser[user]) == 0 {
		delete(l.byUser, user)
	}
}

// Orphans takes out the connections of users who have no password left.
func (l *Roster[C]) Orphans(image *meta.Image) map[C]string {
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
