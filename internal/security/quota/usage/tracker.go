package usage

import (
	"crypto/sha256"
	"encoding/binary"
	"sync"
	"sync/atomic"
	"time"

	"holdfast/internal/security/quota"
)

// ID identifies an account, and is the same on every broker. It is a fixed-size hash, because client ids are chosen
// by clients and can be long.
type ID [16]byte

// idOf returns the ID of the account for the quota type k and the entity that shares the quota.
func idOf(k quota.Kind, shared quota.Entity) (id ID) {
	b := []byte{byte(k)}
	for _, kind := range quota.Types() {
		n := shared.Part(kind)
		b = binary.BigEndian.AppendUint32(append(b, byte(n.Scope)), uint32(len(n.Text)))
		b = append(b, n.Text...)
	}
	sum := sha256.Sum256(b)
	copy(id[:], sum[:])
	return id
}

// accountsMax is the maximum number of accounts. evictionSample is how many accounts one eviction examines.
const (
	accountsMax    = 50_000
	evictionSample = 20
)

// Tracker holds all quota accounts of a broker. It is safe for concurrent use.
type Tracker struct {
	mu       sync.Mutex
	accounts map[ID]*Account
	reported time.Time
	brokers  atomic.Int64
}

// NewTracker returns a Tracker without accounts.
func NewTracker() *Tracker { return &Tracker{accounts: make(map[ID]*Account)} }

// Account returns the account for the quota type k and the entity that shares the quota, and creates the account if
// necessary.
func (b *Tracker) Account(k quota.Kind, shared quota.Entity, now time.Time) *Account {
	id := idOf(k, shared)
	b.mu.Lock()
	defer b.mu.Unlock()
	a := b.accounts[id]
	if a == nil {
		if len(b.accounts) >= accountsMax {
			b.evict(now)
		}
		a = &Account{}
		if k != quota.RequestTime && k != quota.Connections {
			a.brokers = &b.brokers
		}
		b.accounts[id] = a
	}
	return a
}

// evict examines a sample of accounts and removes those with a full bucket, which are equivalent to new accounts.
// If there is none, it removes an arbitrary account, whose clients then start again with a full bucket.
func (b *Tracker) evict(now time.Time) {
	n := 0
	var last ID
	for id, a := range b.accounts {
		last = id
		if a.isFull(now) {
			delete(b.accounts, id)
		}
		if n++; n == evictionSample {
			break
		}
	}
	if len(b.accounts) >= accountsMax {
		delete(b.accounts, last)
	}
}
