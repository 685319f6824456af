package kerberos

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"strings"

	"github.com/jcmturner/gokrb5/v8/credentials"

	"holdfast/internal/platform/vfs"
)

// grantingTicket returns a ticket-granting ticket for the client's own realm. It reads the keytab or the ticket cache
// each time, so that a new key or a new `kinit` takes effect.
func (i *Initiator) grantingTicket(ctx context.Context) (credential, error) {
	if i.login.Keytab == "" {
		return i.readCache()
	}
	keys, err := i.readKeys()
	if err != nil {
		return credential{}, err
	}
	granting, err := i.kdc.logIn(ctx, keys)
	if err != nil {
		return credential{}, fmt.Errorf("log in as %s: %w", i.client(), err)
	}
	return granting, nil
}

// client returns the configured principal, in the default realm unless it names another.
func (i *Initiator) client() principal {
	name, realm, _ := strings.Cut(i.login.Principal, "@")
	return principal{strings.Split(name, "/"), cmp.Or(realm, i.kdc.conf.defaultRealm())}
}

func (i *Initiator) readKeys() ([]keytabEntry, error) {
	keys, err := readKeytab(i.env.FS, i.login.Keytab, i.client().equal)
	if err == nil && len(keys) == 0 {
		err = fmt.Errorf("the keytab %s has no AES key for %s; `klist -ke` lists its keys", i.login.Keytab, i.client())
	}
	return keys, err
}

// cacheType matches the type of a ticket cache, such as KEYRING:, but not a drive letter.
var cacheType = regexp.MustCompile(`^[A-Z]{2,}:`)

// readCache returns the ticket-granting ticket that `kinit` has stored.
func (i *Initiator) readCache() (credential, error) {
	name := cmp.Or(i.login.Cache, i.kdc.conf.first("libdefaults default_ccache_name"), "/tmp/krb5cc_%{uid}")
	path := strings.NewReplacer("%{uid}", i.login.UserID, "%{euid}", i.login.UserID).Replace(filePath(name))
	if cacheType.MatchString(path) {
		return credential{}, fmt.Errorf("the ticket cache %s is not a file; set KRB5CCNAME=FILE:PATH, and run kinit again", path)
	}
	content, err := vfs.ReadFile(i.env.FS, path, fileMax)
	if err != nil {
		return credential{}, fmt.Errorf("read the ticket cache: %w; run kinit, or set sasl.kerberos.keytab", err)
	}
	var cache credentials.CCache
	if guarded(func() error { return cache.Unmarshal(content) }) != nil {
		return credential{}, fmt.Errorf("%s is not a ticket cache; run kinit", path)
	}
	client := principal{cache.GetClientPrincipalName().NameString, cache.GetClientRealm()}
	if i.login.Principal != "" && !client.equal(i.client()) {
		return credential{}, fmt.Errorf("the ticket cache %s belongs to %s; run `kinit %s`", path, client, i.client())
	}
	entry, found := cache.GetEntry(grantingService(client.realm, client.realm).name())
	if !found || !i.env.Clock.Now().Before(entry.EndTime) {
		return credential{}, fmt.Errorf("the ticket-granting ticket in %s is missing or has expired; run kinit", path)
	}
	granting := credential{client: client, key: entry.Key, end: entry.EndTime}
	err = granting.ticket.Unmarshal(entry.Ticket)
	return granting, err
}

// grantingService returns the principal by which the realm `from` grants tickets for the realm `to`.
func grantingService(from, to string) principal { return principal{[]string{"krbtgt", to}, from} }
