package api

import (
	"sync"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/login"
)

// loggedIn are the connections of the cluster's users, so that those of a deleted user can be
// ended. To refuse its next request would not do: a fetch that waits still gets records.
//
// Deviations from Apache Kafka:
//   - There, the connections of a deleted user stay open until they have to log in again.
type loggedIn struct {
	mu     sync.Mutex
	byUser map[string]map[*Conn]struct{}
}

// add notes a connection that has proved to know the password of a credential, if that is still
// the user's. image is asked under the lock, so that a deletion is seen here or by orphans.
func (l *loggedIn) add(c *Conn, proved *meta.Credential, image func() *meta.Image) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now := image().Credential(proved.User, proved.Mechanism); now == nil || string(now.StoredKey) != string(proved.StoredKey) {
		return &login.RefusedError{User: proved.User, Why: "the user was deleted, or its password changed, during the login"}
	}
	if l.byUser == nil {
		l.byUser = map[string]map[*Conn]struct{}{}
	}
	if l.byUser[proved.User] == nil {
		l.byUser[proved.User] = map[*Conn]struct{}{}
	}
	l.byUser[proved.User][c] = struct{}{}
	c.admission.among, c.admission.user = l, proved.User
	return nil
}

// leave forgets a connection that has ended.
func (s *admission) leave(c *Conn) {
	l := s.among
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.byUser[s.user], c)
	if len(l.byUser[s.user]) == 0 {
		delete(l.byUser, s.user)
	}
}

// orphans takes out the connections of users who have no password left.
func (l *loggedIn) orphans(image *meta.Image) map[*Conn]string {
	l.mu.Lock()
	defer l.mu.Unlock()
	found := map[*Conn]string{}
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

// UsersChanged ends the connections of users that an entry of the metadata has deleted. It never
// waits.
func (a *API) UsersChanged(image *meta.Image) {
	found := a.logins.connections.orphans(image)
	if len(found) == 0 {
		return
	}
	a.o.Clock.AfterFunc(0, func() {
		for c, user := range found {
			c.End("its user was deleted", "principal", kafka.Principal("User:"+user))
		}
	})
}
