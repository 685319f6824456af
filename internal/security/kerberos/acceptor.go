package kerberos

import (
	"cmp"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"

	"holdfast/internal/config"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vfs"
)

// AcceptorOptions holds the settings and dependencies of an Acceptor.
type AcceptorOptions struct {
	Settings config.Kerberos
	Replays  *Replays
	Getenv   func(string) string // Getenv reads the variables that name krb5.conf.
	FS       vfs.FS
	Clock    clock.Clock
	Log      *slog.Logger
}

// Acceptor verifies the tickets of one listener's clients. It is safe for concurrent use.
type Acceptor struct {
	o            AcceptorOptions
	realm        string // the realm of the broker's principals
	defaultRealm string // the realm to which the rule DEFAULT applies
	keys         atomic.Pointer[[]keytabEntry]
	reloadNow    chan struct{}
	lastFailure  string // why the last reload failed, so that it is logged once; only Run uses it
}

// NewAcceptor reads the keytab and the default realm. It fails if the keytab has no usable key.
func NewAcceptor(o AcceptorOptions) (*Acceptor, error) {
	conf, err := readConf(o.FS, o.Getenv)
	if err != nil {
		return nil, err
	}
	a := &Acceptor{o: o, realm: cmp.Or(o.Settings.Realm, conf.defaultRealm()), defaultRealm: cmp.Or(conf.defaultRealm(), o.Settings.Realm),
		reloadNow: make(chan struct{}, 1)}
	if a.realm == "" {
		return nil, fmt.Errorf("the broker's principal has no realm, and %s has no default_realm; add @REALM to it", conf.source)
	}
	keys, err := a.readKeys()
	if err != nil {
		return nil, err
	}
	a.keys.Store(&keys)
	return a, nil
}

// serves reports whether the principal belongs to the listener's service, on any host.
func (a *Acceptor) serves(p principal) bool {
	return len(p.parts) == 2 && p.parts[0] == a.o.Settings.Service && p.realm == a.realm
}

// PrincipalOf returns the principal for which a client of the given host asks the KDC.
func (a *Acceptor) PrincipalOf(host string) string {
	return principal{[]string{a.o.Settings.Service, strings.ToLower(host)}, a.realm}.String()
}

// Principals returns the sorted principals whose keys the listener has.
func (a *Acceptor) Principals() (names []string) {
	for _, e := range *a.keys.Load() {
		names = append(names, e.owner.String())
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func (a *Acceptor) readKeys() ([]keytabEntry, error) {
	keys, err := readKeytab(a.o.FS, a.o.Settings.Keytab, a.serves)
	if err == nil && len(keys) == 0 {
		err = fmt.Errorf("the keytab %s has no AES key for %s; `klist -ke` lists its keys", a.o.Settings.Keytab, a.PrincipalOf("*"))
	}
	return keys, err
}

// refresh reads the keytab again. It keeps the old keys if the file has no usable key.
func (a *Acceptor) refresh() {
	keys, err := a.readKeys()
	if err != nil {
		if a.lastFailure != err.Error() {
			a.lastFailure = err.Error()
			a.o.Log.Warn("the keytab cannot be reloaded; the old keys stay in use", "error", a.lastFailure)
		}
		return
	}
	a.lastFailure = ""
	if old := a.keys.Swap(&keys); !reflect.DeepEqual(*old, keys) {
		a.o.Log.Info("the keytab was reloaded", "file", a.o.Settings.Keytab, "newest_version", keys[0].version)
	}
}
