package console

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"maps"
	"sync"
	"time"

	"holdfast/internal/console/sso"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

const (
	// A session expires after sessionIdle without a request, and at the latest sessionLife after the login.
	sessionIdle = time.Hour
	sessionLife = 12 * time.Hour
	// sessionsPerUser limits the sessions of one user, so that no single user can exhaust sessionsMax. A further
	// login ends that user's least recently used session.
	sessionsPerUser = 32
	sessionsMax     = 4096
)

// sessions stores the login sessions of browsers. Sessions are kept in memory only and contain no password.
type sessions struct {
	clock clock.Clock
	rand  interface{ Read([]byte) }

	mu  sync.Mutex
	all map[digest]*session
}

// digest is the SHA-256 hash of a session token or cache key. Sessions are looked up by hash so that the lookup
// time reveals nothing about the tokens.
type digest [sha256.Size]byte

type session struct {
	user        kafka.Principal
	isValid     func() bool // isValid reports whether the login still holds, for example that the password has not changed.
	began, used time.Time
	// tokens is nil unless the user logged in with single sign-on. If the tokens can no longer be renewed, the session
	// admits nobody, but stays in the table until it expires, so that the login page can show the reason.
	tokens *sso.Session
}

func (s *session) isExpired(now time.Time) bool {
	return now.Sub(s.used) >= sessionIdle || now.Sub(s.began) >= sessionLife || !s.isValid()
}

// begin creates a session and returns its token. The session ends as soon as `holds` returns false.
func (s *sessions) begin(user kafka.Principal, holds func() bool) (string, error) {
	return s.add(session{user: user, isValid: holds})
}

// add stores a new session and returns its token.
func (s *sessions) add(fresh session) (string, error) {
	var random [32]byte
	s.rand.Read(random[:])
	token, now := hex.EncodeToString(random[:]), s.clock.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.all, func(_ digest, x *session) bool { return x.isExpired(now) })
	s.makeRoomLocked(fresh.user)
	if len(s.all) >= sessionsMax {
		return "", errors.New("too many users are logged in to this broker's console: try that of another broker")
	}
	if s.all == nil {
		s.all = map[digest]*session{}
	}
	fresh.began, fresh.used = now, now
	s.all[sha256.Sum256([]byte(token))] = &fresh
	return token, nil
}

func (s *sessions) makeRoomLocked(user kafka.Principal) {
	var oldest digest
	count := 0
	for key, x := range s.all {
		if x.user != user {
			continue
		}
		if count == 0 || x.used.Before(s.all[oldest].used) {
			oldest = key
		}
		count++
	}
	if count >= sessionsPerUser {
		delete(s.all, oldest)
	}
}

// visitor returns the user and the groups of the token's session, or the zero visitor if there is no such session.
// It may wait for the renewal of an access token. The error says why a session from single sign-on has ended.
func (s *sessions) visitor(ctx context.Context, token string) (visitor, error) {
	x := s.use(token)
	if x.tokens == nil {
		return visitor{user: x.user, session: x.user != ""}, nil
	}
	who, err := x.tokens.Identity(ctx)
	if err != nil {
		return visitor{}, err
	}
	return visitor{user: who.Principal, groups: who.Groups, name: who.DisplayName, session: true}, nil
}

// user returns the principal of the token's session, or "" if there is no such session. It does not check an access
// token, so use visitor to admit a request.
func (s *sessions) user(token string) kafka.Principal { return s.use(token).user }

// use marks the token's session as used, and returns a copy. It returns the zero session if the token is unknown or
// the session has expired.
func (s *sessions) use(token string) session {
	key, now := digest(sha256.Sum256([]byte(token))), s.clock.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	x := s.all[key]
	if x == nil || x.isExpired(now) {
		delete(s.all, key)
		return session{}
	}
	x.used = now
	return *x
}

func (s *sessions) end(token string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.all, sha256.Sum256([]byte(token)))
}

// redeem deletes a session and reports whether it was still valid. Of several concurrent calls with the same token,
// at most one returns true.
func (s *sessions) redeem(token string) bool {
	key := digest(sha256.Sum256([]byte(token)))
	s.mu.Lock()
	defer s.mu.Unlock()
	x := s.all[key]
	delete(s.all, key)
	return x != nil && !x.isExpired(s.clock.Now())
}
