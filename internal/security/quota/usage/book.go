package usage

import (
	"crypto/sha256"
	"encoding/binary"
	"sync"
	"sync/atomic"
	"time"

	"holdfast/internal/security/quota"
)

// ID names an account, the same on every broker. Clients choose their ids, which can be long.
type ID [16]byte

// idOf is the account of whoever shares a quota of that kind.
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

// accountsMax bounds the accounts, and looked is how many are looked at to make room.
const (
	accountsMax = 50_000
	looked      = 20
)

// Book has the accounts of a broker. It is safe for concurrent use.
type Book struct {
	mu       sync.Mutex
	accounts map[ID]*Account
	reported time.Time
	brokers  atomic.Int64
}

// NewBook returns one without accounts.
func NewBook() *Book { return &Book{accounts: make(map[ID]*Account)} }

// Account finds the account of whoever shares a quota, or opens one.
func (b *Book) Account(k quota.Kind, shared quota.Entity, now time.Time) *Account {
	id := idOf(k, shared)
	b.mu.Lock()
	defer b.mu.Unlock()
	a := b.accounts[id]
	if a == nil {
		if len(b.accounts) >= accountsMax {
			b.makeRoom(now)
		}
		a = &Account{}
		if k != quota.RequestTime && k != quota.Connections {
			a.brokers = &b.brokers
		}
		b.accounts[id] = a
	}
	return a
}

// makeRoom forgets accounts that are as good as new ones. If it finds none, it forgets another:
// whoever it belongs to may begin anew.
func (b *Book) makeRoom(now time.Time) {
	n := 0
	var last ID
	for id, a := range b.accounts {
		last = id
		if a.isFull(now) {
			delete(b.accounts, id)
		}
		if n++; n == looked {
			break
		}
	}
	if len(b.accounts) >= accountsMax {
		delete(b.accounts, last)
	}
}
