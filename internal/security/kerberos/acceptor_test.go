package kerberos

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana/flags"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"

	"holdfast/internal/config"
	"holdfast/internal/config/subject"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/security/kerberos/kerberostest"
	"holdfast/internal/security/login"
	"holdfast/tests/harness/logtest"
)

const alice = "alice@EXAMPLE.COM"

var brokerKey = kerberostest.KeyOf("kafka/broker@EXAMPLE.COM")

func noVariables(string) string { return "" }

func put(t testing.TB, fs vfs.FS, path string, content []byte) {
	t.Helper()
	if err := errors.Join(fs.MkdirAll("/etc/krb5.conf.d"), vfs.WriteFile(fs, path, content)); err != nil {
		t.Fatal(err)
	}
}

func acceptorOptions(t testing.TB, keytab []byte) AcceptorOptions {
	o := AcceptorOptions{Replays: &Replays{}, Getenv: noVariables, FS: vfs.NewMem(1), Clock: clock.Real{},
		Settings: config.Kerberos{Keytab: "/broker.keytab", Service: "kafka", Realm: "EXAMPLE.COM",
			Rules: kerberostest.Must(subject.ParseKerberosRules([]string{"DEFAULT"}))}}
	put(t, o.FS, o.Settings.Keytab, keytab)
	return o
}

func acceptorWith(t testing.TB, keys ...kerberostest.Key) *Acceptor {
	return kerberostest.Must(NewAcceptor(acceptorOptions(t, kerberostest.Keytab(keys...))))
}

// outcome sends the messages of one login, and returns the principal or the reason for the refusal.
func outcome(a *Acceptor, tokens ...[]byte) string {
	x := a.Exchange()
	for _, token := range tokens {
		if _, done, err := x.Step(token); err != nil {
			return err.Error()
		} else if done {
			return string(x.Identity().Principal)
		}
	}
	return "unfinished"
}

func wantText(t testing.TB, what string, got any, want string) {
	t.Helper()
	if !strings.Contains(fmt.Sprint(got), want) {
		t.Errorf("%s: got %q, want %q", what, got, want)
	}
}

func TestAcceptor_ChecksEveryPartOfALogin(t *testing.T) {
	type parts = kerberostest.Login
	synctest.Test(t, func(t *testing.T) {
		const accepted, tooFar = "User:alice", maxSkew + time.Second
		rc4 := kerberostest.Key{Principal: brokerKey.Principal, Version: 1, Type: 23}
		a := acceptorWith(t, brokerKey, rc4, kerberostest.KeyOf("kafka/bootstrap@EXAMPLE.COM"),
			kerberostest.KeyOf("host/broker@EXAMPLE.COM"), kerberostest.KeyOf("kafka/broker@OTHER.COM"))
		now := time.Now().UTC()
		only := func(ip string) types.HostAddresses { return types.HostAddressesFromNetIPs([]net.IP{net.ParseIP(ip)}) }
		for _, c := range []struct {
			what, want string
			change     func(*parts)
		}{
			{"valid", accepted, func(*parts) {}},
			{"subkey", accepted, func(l *parts) { l.Authenticator.SubKey = kerberostest.KeyOf("subkey").Secret() }},
			{"rotated", accepted, func(l *parts) { l.Rotation = 28 }},
			{"another host in the keytab", accepted, func(l *parts) { l.Service.Principal = "kafka/bootstrap@EXAMPLE.COM" }},
			{"unknown host", "not in the keytab", func(l *parts) { l.Service.Principal = "kafka/x@EXAMPLE.COM" }},
			{"another service", "serves kafka/*@EXAMPLE.COM", func(l *parts) { l.Service.Principal = "host/broker@EXAMPLE.COM" }},
			{"another realm's service", "serves kafka/*@", func(l *parts) { l.Service.Principal = "kafka/broker@OTHER.COM" }},
			{"newer key", "needs key version 2", func(l *parts) { l.Service.Version = 2 }},
			{"missing type", "no key of encryption type 17", func(l *parts) { l.Service.Type = 17 }},
			{"RC4 ticket", "the ticket has encryption type 23 (RC4)", func(l *parts) { l.Service = rc4 }},
			{"RC4 session", "the session key has encryption type 23", func(l *parts) { l.Content.Key = rc4.Secret() }},
			{"RC4 subkey", "subkey has encryption type 23", func(l *parts) { l.Authenticator.SubKey = rc4.Secret() }},
			{"expired within the skew", accepted, func(l *parts) { l.Content.EndTime = now.Add(-maxSkew) }},
			{"expired", "expired 5m1s ago", func(l *parts) { l.Content.EndTime = now.Add(-tooFar) }},
			{"postdated", "for another 5m1s", func(l *parts) { l.Content.StartTime = now.Add(tooFar) }},
			{"issued in the future", "for another 5m1s", func(l *parts) { l.Content.AuthTime = now.Add(tooFar) }},
			{"invalid", "marked as invalid", func(l *parts) { types.SetFlag(&l.Content.Flags, flags.Invalid) }},
			{"an address, as behind NAT", accepted, func(l *parts) { l.Content.CAddr = only("192.0.2.2") }},
			{"slow clock", "by 5m1s", func(l *parts) { l.Authenticator.CTime = now.Add(-tooFar) }},
			{"fast clock", "by 5m1s", func(l *parts) { l.Authenticator.CTime = now.Add(tooFar) }},
			{"claimed realm", "not the ticket's client", func(l *parts) { l.Content.CRealm = "OTHER.COM" }},
			{"claimed name", "not the ticket's client", func(l *parts) { l.Authenticator.CName.NameString = []string{"root"} }},
			{"foreign client", "no rule applies", func(l *parts) { *l = kerberostest.NewLogin("alice@OTHER.COM", brokerKey, now) }},
			{"another protocol", "not made for GSSAPI", func(l *parts) { l.Authenticator.Cksum.CksumType = 16 }},
			{"authorization id of Java", accepted, func(l *parts) { l.Choice += alice }},
			{"authorization id of the Python clients", accepted, func(l *parts) { l.Choice += "kafka@broker" }},
			{"authorization id with a zero byte", accepted, func(l *parts) { l.Choice += alice + "\x00" }},
			{"authorization id of another user", accepted, func(l *parts) { l.Choice += "root" }},
			{"security layer", "not offered", func(l *parts) { l.Choice = "\x04\x00\x10\x00" }},
			{"short choice", "malformed", func(l *parts) { l.Choice = "\x01" }},
		} {
			l := kerberostest.NewLogin(alice, brokerKey, now)
			c.change(&l)
			wantText(t, c.what, outcome(a, l.First(), l.Last()), c.want)
		}

		l := kerberostest.NewLogin(alice, brokerKey, now)
		keyless, ticket := l, l.Ticket()
		keyless.Content.Key = kerberostest.KeyOf("guess").Secret()
		wantText(t, "first message without the key", outcome(a, keyless.FirstWith(ticket)), "does not decrypt the authenticator")
		wantText(t, "last message without the key", outcome(a, l.First(), keyless.Last()), "not signed")
		wantText(t, "reflected offer", outcome(a, l.First(), kerberostest.Must(fromBroker.wrap(l.Content.Key, 7))), "malformed")
		ticket.EncPart.KVNO = 9
		wantText(t, "right key under another version", outcome(a, l.FirstWith(ticket), l.Last()), accepted)
		// The library's parser also fills the field for the decrypted content from the client's bytes.
		ticket.EncPart.KVNO, ticket.EncPart.Cipher, ticket.DecryptedEncPart = 1, make([]byte, 64), l.Content
		wantText(t, "content in clear", outcome(a, l.FirstWith(ticket), l.Last()), "does not decrypt the ticket")
		ticket.EncPart.Cipher = []byte{1}
		wantText(t, "ciphertext on which the library panics", outcome(a, l.FirstWith(ticket)), "malformed")
	})
}

// The name on a ticket is not encrypted, so it must select no key of another service, and must skip no check.
func TestAcceptor_TriesEveryKeyOfItsServiceAndNoOther(t *testing.T) {
	type parts = kerberostest.Login
	capitals, rc4 := kerberostest.KeyOf("kafka/SECOND@EXAMPLE.COM"), kerberostest.Key{Principal: brokerKey.Principal, Version: 1, Type: 23}
	ofHost, ofRealm := kerberostest.KeyOf("host/broker@EXAMPLE.COM"), kerberostest.KeyOf("kafka/broker@OTHER.COM")
	a, now := acceptorWith(t, brokerKey, capitals, rc4, ofHost, ofRealm), time.Now().UTC()
	for _, c := range []struct {
		what, name, want string
		change           func(*parts)
	}{
		{"an alias", "kafka/balancer", "User:alice", func(*parts) {}},
		{"a host in capitals", "kafka/second", "User:alice", func(l *parts) { l.Service = capitals }},
		{"another host's key", "kafka/broker", "User:alice", func(l *parts) { l.Service = capitals }},
		{"another service with the same key", "host/broker", "serves kafka/*@EXAMPLE.COM", func(*parts) {}},
		{"another service's key", "kafka/broker", "does not decrypt the ticket", func(l *parts) { l.Service = ofHost }},
		{"another service's key and an alias", "kafka/balancer", "not in the keytab", func(l *parts) { l.Service = ofHost }},
		{"another realm's key", "kafka/balancer", "not in the keytab", func(l *parts) { l.Service = ofRealm }},
		{"a weak key", "kafka/balancer", "encryption type 23 (RC4)", func(l *parts) { l.Service = rc4 }},
		{"expired", "kafka/balancer", "the ticket expired", func(l *parts) { l.Content.EndTime = now.Add(-time.Hour) }},
		{"no rule", "kafka/balancer", "no rule applies", func(l *parts) {
			*l = kerberostest.NewLogin("alice@OTHER.COM", brokerKey, now)
			l.Choice += alice
		}},
	} {
		l := kerberostest.NewLogin(alice, brokerKey, now)
		c.change(&l)
		ticket := l.Ticket()
		ticket.Realm, ticket.SName.NameString = "EXAMPLE.COM", strings.Split(c.name, "/")
		wantText(t, c.what, outcome(a, l.FirstWith(ticket), l.Last()), c.want)
	}

	l := kerberostest.NewLogin(alice, brokerKey, now)
	request := kerberostest.Must(messages.NewAPReq(l.Ticket(), l.Content.Key, l.Authenticator))
	wantText(t, "first use", outcome(a, kerberostest.Token(request), l.Last()), "User:alice")
	request.Ticket.SName.NameString = []string{"kafka", "balancer"}
	wantText(t, "a replay under an alias", outcome(a, kerberostest.Token(request), l.Last()), "is a replay")
}

func TestAcceptor_AuthenticatesItselfWithEveryAESType(t *testing.T) {
	for _, encryption := range aesTypes {
		key := kerberostest.Key{Principal: brokerKey.Principal, Version: 1, Type: encryption}
		a, l := acceptorWith(t, key), kerberostest.NewLogin(alice, key, time.Now())
		l.Mutual = true
		wantText(t, "login", outcome(a, l.First(), nil, l.Last()), "User:alice")
		wantText(t, "skipped step", outcome(a, l.First(), l.Last()), "not empty")
		token, _, err := a.Exchange().Step(l.First())
		_, encoded, _ := bytes.Cut(token, []byte(replyPrefix))
		var reply messages.APRep
		if err := errors.Join(err, reply.Unmarshal(encoded)); err != nil {
			t.Fatal(err)
		}
		var part messages.EncAPRepPart
		err = part.Unmarshal(kerberostest.Must(crypto.DecryptEncPart(reply.EncPart, l.Content.Key, keyusage.AP_REP_ENCPART)))
		if err != nil || part.CTime.Unix() != l.Authenticator.CTime.Unix() || part.SequenceNumber != l.Authenticator.SeqNumber {
			t.Errorf("type %d: the AP-REP has %+v, %v", encryption, part, err)
		}
	}
}

func TestAcceptor_RefusesAReplayForAsLongAsItsTimeIsValid(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := acceptorWith(t, brokerKey)
		for range 4 { // The generations change at a different moment in each round.
			l := kerberostest.NewLogin(alice, brokerKey, time.Now().Add(maxSkew))
			first := l.First()
			wantText(t, "first use", outcome(a, first, l.Last()), "User:alice")
			for range 10 {
				time.Sleep(time.Minute)
				wantText(t, "another authenticator with the same time", outcome(a, l.First(), l.Last()), "User:alice")
				_, _, err := a.Exchange().Step(first)
				if refused, ok := errors.AsType[*login.RefusedError](err); !ok || !refused.Replayed {
					t.Fatalf("a replay got %v", err)
				}
			}
		}
	})
}

func TestReplays_AreBounded(t *testing.T) {
	var r Replays
	now := time.Now()
	for i := range 2*generationMax + 1 {
		if !r.isNew(fmt.Append(nil, i), now) {
			t.Fatalf("authenticator %d was refused", i)
		}
	}
	if held := len(r.current) + len(r.previous); held != generationMax+1 {
		t.Errorf("%d authenticators are held", held)
	}
}

func TestAcceptor_ReloadsTheKeytab(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log logtest.Buffer
		o, newKey := acceptorOptions(t, kerberostest.Keytab(brokerKey)), brokerKey
		o.Log, newKey.Version = slog.New(slog.NewTextHandler(&log, nil)), 2
		a := kerberostest.Must(NewAcceptor(o))
		go a.Run(t.Context())
		with := func(key kerberostest.Key) string {
			synctest.Wait()
			l := kerberostest.NewLogin(alice, key, time.Now())
			return outcome(a, l.First(), l.Last())
		}
		both := kerberostest.Keytab(brokerKey, newKey)
		put(t, o.FS, o.Settings.Keytab, both[:len(both)-5])
		time.Sleep(3 * pollInterval)
		wantText(t, "after a truncated file", with(brokerKey), "User:alice")
		if got := log.String(); strings.Count(got, "old keys stay") != 1 || strings.Contains(got, `\x`) {
			t.Errorf("want one warning without the file's bytes, got %s", got)
		}
		put(t, o.FS, o.Settings.Keytab, both)
		time.Sleep(pollInterval)
		wantText(t, "both keys", with(brokerKey)+with(newKey), "User:aliceUser:alice")
		put(t, o.FS, o.Settings.Keytab, kerberostest.Keytab(newKey))
		a.Reload()
		wantText(t, "a removed key", with(brokerKey), "has only [2]")
	})
}

func TestAcceptor_TakesTheDefaultRealmFromKrb5Conf(t *testing.T) {
	o := acceptorOptions(t, kerberostest.Keytab(brokerKey))
	put(t, o.FS, "/etc/krb5.conf", []byte("[libdefaults]\ndefault_realm = USERS.COM"))
	for client, want := range map[string]string{"bob@USERS.COM": "User:bob", alice: "only to the realm USERS.COM"} {
		l := kerberostest.NewLogin(client, brokerKey, time.Now())
		wantText(t, client, outcome(kerberostest.Must(NewAcceptor(o)), l.First(), l.Last()), want)
	}
	o.Settings.Realm = ""
	_, err := NewAcceptor(o)
	wantText(t, "a principal without a realm", err, "no AES key for kafka/*@USERS.COM")
}

// FuzzExchange also encrypts its input as an authenticator, which any client with a ticket can do.
func FuzzExchange(f *testing.F) {
	a, seed := acceptorWith(f, brokerKey), kerberostest.NewLogin(alice, brokerKey, time.Now())
	f.Add(seed.First())
	f.Add(seed.Last())
	f.Add(kerberostest.Must(seed.Authenticator.Marshal()))
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, input []byte) {
		l := kerberostest.NewLogin(alice, brokerKey, time.Now())
		request := kerberostest.Must(messages.NewAPReq(l.Ticket(), l.Content.Key, l.Authenticator))
		request.EncryptedAuthenticator = kerberostest.Must(crypto.GetEncryptedData(input, l.Content.Key, keyusage.AP_REQ_AUTHENTICATOR, 0))
		for _, tokens := range [][][]byte{{input, l.Last()}, {l.First(), input}, {kerberostest.Token(request), l.Last()}} {
			if got := outcome(a, tokens...); got != "User:alice" && !strings.HasPrefix(got, "Kerberos: ") {
				t.Fatalf("got %q", got)
			}
		}
	})
}

func FuzzKeytab(f *testing.F) {
	whole := kerberostest.Keytab(brokerKey, kerberostest.KeyOf(alice))
	f.Add(whole)
	f.Add(whole[:len(whole)-9])
	f.Add([]byte("\x05\x02\x80\x00\x00\x00"))
	f.Fuzz(func(t *testing.T, content []byte) {
		a, err := NewAcceptor(acceptorOptions(t, content))
		if err == nil {
			wantText(t, "principals", a.Principals(), "kafka/")
		} else if strings.Contains(err.Error(), string(brokerKey.Secret().KeyValue)) {
			t.Fatalf("the error has the key: %q", err)
		}
	})
}
