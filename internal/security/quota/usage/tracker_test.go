package usage

import (
	"fmt"
	"testing"
	"time"

	"holdfast/internal/security/quota"
)

func user(name string) quota.Entity { return quota.Entity{User: quota.Only(name)} }

func TestBook_ConnectionsShareAnAccount(t *testing.T) {
	b, now := NewTracker(), time.Unix(1000, 0)
	ann := b.Account(quota.ProducedBytes, user("ann"), now)
	if wait := ann.Spend(200, 10, now); wait != quota.Window {
		t.Errorf("a wait of %s", wait)
	}
	if wait := b.Account(quota.ProducedBytes, user("ann"), now).Spend(10, 10, now.Add(quota.Window)); wait != time.Second {
		t.Errorf("another connection waits %s", wait)
	}
	for name, other := range map[string]*Account{"another user": b.Account(quota.ProducedBytes, user("bob"), now),
		"another kind":      b.Account(quota.ConsumedBytes, user("ann"), now),
		"a client id":       b.Account(quota.ProducedBytes, quota.Entity{ClientID: quota.Only("ann")}, now),
		"parts of the name": b.Account(quota.ProducedBytes, quota.Entity{User: quota.Only("a"), ClientID: quota.Only("nn")}, now)} {
		if other == ann {
			t.Errorf("%s has the same account", name)
		}
	}
}

// Clients that keep changing their names must not exhaust memory, and throttled accounts must not be evicted first.
func TestBook_IsBounded(t *testing.T) {
	b, now := NewTracker(), time.Unix(1000, 0)
	busy := b.Account(quota.ProducedBytes, user("busy"), now)
	busy.Spend(1e6, 1, now)
	for n := range accountsMax + 1000 {
		b.Account(quota.ProducedBytes, user(fmt.Sprint(n)), now)
	}
	if len(b.accounts) > accountsMax {
		t.Errorf("%d accounts", len(b.accounts))
	}
	if b.Account(quota.ProducedBytes, user("busy"), now) != busy {
		t.Error("the account of somebody who has to wait was forgotten")
	}
	for n := range accountsMax + 10 {
		b.Account(quota.ConsumedBytes, user(fmt.Sprint(n)), now).Spend(1e6, 1, now)
	}
	if len(b.accounts) > accountsMax {
		t.Errorf("%d accounts that are all in use", len(b.accounts))
	}
}
