package kerberos

import (
	"encoding/binary"
	"io"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/iana/msgtype"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/platform/vnet"
	"holdfast/internal/security/kerberos/kerberostest"
)

// grant answers a request to a KDC with a ticket of one hour for alice.
func grant(encoded []byte) []byte {
	var first messages.ASReq
	var later messages.TGSReq
	isFirst, request := first.Unmarshal(encoded) == nil, &first.ReqBody
	if !isFirst && later.Unmarshal(encoded) == nil {
		request = &later.ReqBody
	}
	l := kerberostest.NewLogin(alice, kerberostest.KeyOf(principal{request.SName.NameString, request.Realm}.String()), time.Now())
	part := messages.EncKDCRepPart{Key: l.Content.Key, Nonce: request.Nonce, Flags: l.Content.Flags, AuthTime: l.Content.AuthTime,
		EndTime: l.Content.EndTime, SRealm: request.Realm, SName: request.SName}
	fields := func(kind int, key types.EncryptionKey, usage uint32) messages.KDCRepFields {
		return messages.KDCRepFields{PVNO: 5, MsgType: kind, CRealm: l.Content.CRealm, CName: l.Content.CName, Ticket: l.Ticket(),
			EncPart: kerberostest.Must(crypto.GetEncryptedData(kerberostest.Must(part.Marshal()), key, usage, 5))}
	}
	if isFirst {
		reply := messages.ASRep{KDCRepFields: fields(msgtype.KRB_AS_REP, kerberostest.KeyOf(alice).Secret(), keyusage.AS_REP_ENCPART)}
		return kerberostest.Must(reply.Marshal())
	}
	reply := messages.TGSRep{KDCRepFields: fields(msgtype.KRB_TGS_REP, l.Content.Key, keyusage.TGS_REP_ENCPART_SESSION_KEY)}
	return kerberostest.Must(reply.Marshal())
}

func refusal(code int32) []byte {
	e := messages.NewKRBError(types.PrincipalName{}, "EXAMPLE.COM", code, "")
	return kerberostest.Must(e.Marshal())
}

// testRealm is alice's machine, a KDC and a broker, all in memory. The first KDC in krb5.conf is always down.
type testRealm struct {
	env       env.Env
	initiator *Initiator
	acceptor  *Acceptor

	mu       sync.Mutex
	answer   func(request []byte) []byte
	requests int
}

func newTestRealm(t *testing.T) *testRealm {
	r := &testRealm{env: env.Env{Clock: clock.Real{}, FS: vfs.NewMem(1), Net: vnet.NewMem(clock.Real{}, 1)}, answer: grant,
		acceptor: acceptorWith(t, brokerKey)}
	put(t, r.env.FS, "/etc/krb5.conf", []byte("[libdefaults]\ndefault_realm=EXAMPLE.COM\ndns_lookup_kdc=false\n"+
		"[realms]\nEXAMPLE.COM={\nkdc=127.0.0.1:1\nkdc=127.0.0.1:2\n}"))
	put(t, r.env.FS, "/alice.keytab", kerberostest.Keytab(kerberostest.KeyOf(alice)))
	r.initiator = kerberostest.Must(NewInitiator(r.env, noVariables, Login{Service: "kafka", Principal: "alice", Keytab: "/alice.keytab"}))
	r.initiator.dns = testDNS{}
	listener := kerberostest.Must(r.env.Net.Listen("127.0.0.1:2"))
	t.Cleanup(func() { _ = listener.Close() })
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			r.serve(conn)
		}
	}()
	return r
}

// serve ignores the errors of the connection, because the client reports them.
func (r *testRealm) serve(conn net.Conn) {
	var size uint32
	_ = binary.Read(conn, binary.BigEndian, &size)
	request, _ := io.ReadAll(io.LimitReader(conn, int64(size)))
	r.mu.Lock()
	r.requests++
	reply := r.answer(request)
	r.mu.Unlock()
	_, _ = conn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(reply))), reply...))
	_ = conn.Close()
}

// answerWith changes the KDC's behaviour, and returns the number of requests since the last change.
func (r *testRealm) answerWith(answer func([]byte) []byte) (requests int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	requests, r.requests, r.answer = r.requests, 0, answer
	return requests
}

// logIn returns the principal that the broker sees, or the error.
func (r *testRealm) logIn(t *testing.T) string { return r.logInAt(t, "Broker.") }

func (r *testRealm) logInAt(t *testing.T, host string) string {
	x := r.acceptor.Exchange()
	session, message, err := r.initiator.Begin(t.Context(), host)
	if err == nil {
		message, _, err = x.Step(message)
	}
	if err == nil {
		_, message, err = session.Challenge(message)
	}
	if err == nil {
		_, _, err = x.Step(message)
	}
	if err != nil {
		return err.Error()
	}
	return string(x.Identity().Principal)
}

func TestInitiator_OutlastsItsTicketAndAnOutageOfTheKDC(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newTestRealm(t)
		var logins sync.WaitGroup
		for range 5 {
			logins.Go(func() { wantText(t, "at first", r.logIn(t), "User:alice") })
		}
		logins.Wait()
		if n := r.answerWith(func([]byte) []byte { return refusal(errorcode.KDC_ERR_SVC_UNAVAILABLE) }); n != 2 {
			t.Errorf("five logins made %d requests, want 2", n)
		}
		time.Sleep(59 * time.Minute)
		wantText(t, "with a valid ticket", r.logIn(t), "User:alice")
		time.Sleep(time.Hour)
		for range 5 {
			wantText(t, "with an expired ticket", r.logIn(t), "no KDC of the realm EXAMPLE.COM answers")
		}
		if n := r.answerWith(grant); n != 2 {
			t.Errorf("%d requests during the outage, want 2", n)
		}
		time.Sleep(failurePause)
		wantText(t, "after the outage", r.logIn(t), "User:alice")
	})
}

func TestInitiator_ExplainsFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newTestRealm(t)
		for want, reply := range map[string][]byte{"C_PRINCIPAL_UNKNOWN": refusal(errorcode.KDC_ERR_C_PRINCIPAL_UNKNOWN),
			"does not belong to the request": replyToAnotherRequest()} {
			r.answerWith(func([]byte) []byte { return reply })
			wantText(t, "reply", r.logIn(t), want)
			time.Sleep(failurePause)
		}
		r.answerWith(grant)
		put(t, r.env.FS, "/alice.keytab", kerberostest.Keytab(kerberostest.Key{Principal: alice, Version: 2, Type: brokerKey.Type}))
		wantText(t, "a wrong key", r.logIn(t), "no key in the keytab decrypts")
		put(t, r.env.FS, "/empty", nil)
		for cache, want := range map[string]string{"KCM:": "is not a file", "FILE:/missing": "run kinit", "/empty": "not a ticket cache",
			"": "/tmp/krb5cc_1000"} {
			r.initiator = kerberostest.Must(NewInitiator(r.env, noVariables, Login{Cache: cache, UserID: "1000"}))
			wantText(t, cache, r.logIn(t), want)
		}
		offer := kerberostest.Must(fromBroker.wrap(kerberostest.KeyOf("guess").Secret(), 0))
		wantText(t, "a broker without the key", answer(brokerKey.Secret(), offer), "not signed")
	})
}

func replyToAnotherRequest() []byte {
	request := kerberostest.Must(messages.NewASReqForTGT("EXAMPLE.COM", requestOptions(aesTypes), types.NewPrincipalName(1, "alice")))
	request.ReqBody.Nonce = -1
	return grant(kerberostest.Must(request.Marshal()))
}

func FuzzKDCReply(f *testing.F) {
	f.Add(replyToAnotherRequest())
	f.Add(refusal(errorcode.KDC_ERR_PREAUTH_REQUIRED))
	f.Fuzz(func(t *testing.T, reply []byte) {
		synctest.Test(t, func(t *testing.T) {
			r := newTestRealm(t)
			r.answerWith(func([]byte) []byte { return reply })
			if _, _, err := r.initiator.Begin(t.Context(), "broker"); err == nil {
				t.Fatal("a reply without the request's nonce gave a ticket")
			}
		})
	})
}
