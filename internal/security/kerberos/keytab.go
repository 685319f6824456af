package kerberos

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/iana/nametype"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/jcmturner/gokrb5/v8/types"

	"holdfast/internal/platform/vfs"
)

// fileMax is the largest keytab, ticket cache or krb5.conf that is read.
const fileMax = 4 << 20

// aesTypes lists the accepted encryption types, the preferred one first. The library lacks the wrap tokens of the others.
var aesTypes = []int32{etypeID.AES256_CTS_HMAC_SHA1_96, etypeID.AES128_CTS_HMAC_SHA1_96,
	etypeID.AES256_CTS_HMAC_SHA384_192, etypeID.AES128_CTS_HMAC_SHA256_128}

// requireAES returns an error unless the encryption type is accepted. `what` names the thing that has the type.
func requireAES(what string, encryption int32) error {
	if slices.Contains(aesTypes, encryption) {
		return nil
	}
	name := map[int32]string{etypeID.RC4_HMAC: " (RC4)", etypeID.DES3_CBC_SHA1_KD: " (triple DES)"}[encryption]
	return fmt.Errorf("%s has encryption type %d%s, but only the AES types 17 to 20 are supported; enable AES in the KDC",
		what, encryption, name)
}

// principal is a Kerberos name with its realm.
type principal struct {
	parts []string
	realm string
}

// String returns the principal as NAME/HOST@REALM.
func (p principal) String() string { return strings.Join(p.parts, "/") + "@" + p.realm }

func (p principal) equal(q principal) bool {
	return p.realm == q.realm && slices.Equal(p.parts, q.parts)
}

func (p principal) name() types.PrincipalName {
	return types.PrincipalName{NameType: nametype.KRB_NT_PRINCIPAL, NameString: p.parts}
}

// keytabEntry is one key of a principal.
type keytabEntry struct {
	owner   principal
	version uint32
	key     types.EncryptionKey
}

// readKeytab returns the AES keys of the wanted principals in a keytab, the newest version first.
func readKeytab(fs vfs.FS, path string, isWanted func(principal) bool) ([]keytabEntry, error) {
	content, err := vfs.ReadFile(fs, filePath(path), fileMax)
	if err != nil {
		return nil, fmt.Errorf("read the keytab: %w", err)
	}
	var table keytab.Keytab
	if guarded(func() error { return table.Unmarshal(content) }) != nil {
		return nil, fmt.Errorf("%s is not a keytab, or is incomplete; check it with `klist -k`", path)
	}
	var entries []keytabEntry
	for _, e := range table.Entries {
		if owner := (principal{e.Principal.Components, e.Principal.Realm}); isWanted(owner) && slices.Contains(aesTypes, e.Key.KeyType) {
			entries = append(entries, keytabEntry{owner, e.KVNO, e.Key})
		}
	}
	slices.SortStableFunc(entries, func(a, b keytabEntry) int { return cmp.Compare(b.version, a.version) })
	return entries, nil
}

// filePath removes the type FILE: from the name of a keytab or a ticket cache.
func filePath(name string) string {
	if kind, path, _ := strings.Cut(name, ":"); strings.EqualFold(kind, "FILE") {
		return path
	}
	return name
}

var errMalformed = errors.New("the Kerberos message is malformed")

// guarded calls f, and turns a panic into an error. The library's parsers and ciphers panic on some truncated inputs.
func guarded(f func() error) (err error) {
	defer func() {
		if recover() != nil {
			err = errMalformed
		}
	}()
	return f()
}
