package api_test

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/xdg-go/scram"
)

func (l *live) deleteUser(name string) {
	l.t.Helper()
	admin := l.dial()
	defer admin.hangUpNow()
	q := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	q.Deletions = []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: name, Mechanism: 1}}
	if p := ask[*kmsg.AlterUserSCRAMCredentialsResponse](admin, q); p.Results[0].ErrorCode != 0 {
		l.t.Fatalf("%+v", p.Results[0])
	}
}

func (c *conn) hangUpNow() { _ = c.c.Close() } // the broker may have closed it already

// plainly connects, logs in with SASL/PLAIN, and returns the connection and a summary of the response.
func (l *live) plainly(user, password string) (*conn, string) {
	x := l.dialAt(loginAddress)
	x.say(handshake(1, "PLAIN"))
	return x, x.say(authenticate(1, "\x00"+user+"\x00"+password))
}

// scramUpToProof starts a SCRAM login, and returns the connection and the final request, which is not sent yet.
func (l *live) scramUpToProof(user, password string) (*conn, kmsg.Request) {
	l.t.Helper()
	client, err := scram.SHA256.NewClient(user, password, "")
	if err != nil {
		l.t.Fatal(err)
	}
	x, talk := l.dialAt(loginAddress), client.NewConversation()
	x.say(handshake(1, "SCRAM-SHA-256"))
	first, err := talk.Step("")
	if err != nil {
		l.t.Fatal(err)
	}
	final, err := talk.Step(string(ask[*kmsg.SASLAuthenticateResponse](x, authenticate(1, first)).SASLAuthBytes))
	if err != nil {
		l.t.Fatal(err)
	}
	return x, authenticate(1, final)
}

// Deleting a user closes the user's connections, even during a waiting fetch or a half-finished login. Changing a
// password closes none, and neither does deleting a user whose password is also in the broker's configuration file.
func TestLogin_EndsWithItsUser(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := startLogins(t, everybodyMay)
		defer l.stop()
		for _, user := range []string{"carol", "dave", "alice"} {
			l.createUser(user, "secret")
		}
		idle, _ := l.plainly("carol", "secret")
		reader, proof := l.scramUpToProof("carol", "secret")
		if got := reader.say(proof); got != "0" {
			t.Fatal(got)
		}
		late, lateProof := l.scramUpToProof("carol", "secret")
		dave, _ := l.plainly("dave", "secret")
		alice, _ := l.plainly("alice", "alice-secret")
		for _, x := range []*conn{idle, reader, late, dave, alice} {
			defer x.hangUpNow()
		}
		dave.createTopic("t", 1)
		fetch := fetchFrom(0, func(q *kmsg.FetchRequest) { q.MaxWaitMillis = 20_000 })
		reader.send(fetch)
		<-time.After(time.Second)

		l.deleteUser("carol")
		l.deleteUser("alice")
		l.createUser("dave", "another")
		<-time.After(time.Millisecond)
		ask[*kmsg.ProduceResponse](dave, produceTo(9, -1, "t", one("after")))
		if _, err := reader.answer(fetch); err == nil {
			t.Error("the fetch of a deleted user is answered")
		}
		if got := idle.say(metadataRequest()) + ", " + alice.say(metadataRequest()); got != "closed, answered" {
			t.Errorf("the deleted user, and the one of the file: %s", got)
		}
		if got := late.say(lateProof); !strings.HasPrefix(got, "58") {
			t.Errorf("a login that began before the deletion: %s", got)
		}
	})
}

// Clients retry an outdated password as fast as they can. The delay must slow them down, while logins with the right
// password still succeed promptly.
func TestLogin_AnOldPasswordLocksNobodyOut(t *testing.T) {
	retryOldPassword(t, 3, 10+120/5)
	retryOldPassword(t, 40, 10+40*5)
}

func retryOldPassword(t *testing.T, connections int, triesMax int64) {
	bubble(t, func(t *testing.T) {
		l := startLogins(t)
		defer l.stop()
		end := time.Now().Add(2 * time.Minute)
		var stale sync.WaitGroup
		var tries atomic.Int64
		for range connections {
			stale.Go(func() {
				for ; time.Now().Before(end); tries.Add(1) {
					x, _ := l.plainly("alice", "old")
					x.hangUpNow()
				}
			})
		}
		for time.Now().Before(end) {
			<-time.After(700 * time.Millisecond)
			began := time.Now()
			x, got := l.plainly("alice", "alice-secret")
			x.hangUpNow()
			if got != "0" || time.Since(began) > time.Second {
				t.Errorf("the right password, %v before the end: %s after %v", end.Sub(began), got, time.Since(began))
				break
			}
		}
		stale.Wait()
		if n := tries.Load(); n > triesMax {
			t.Errorf("%d wrong passwords in two minutes", n)
		}
	})
}

// An ACL with a CIDR host that the controller accepts must be enforced by the broker.
func TestACL_ForANetwork(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := startRuled(t)
		defer l.stop()
		admin := l.as("boss")
		defer admin.hangUpNow()
		admin.createTopic("t", 1)
		admin.setSecurity("enforce")
		writes := func(permission kmsg.ACLPermissionType, host string) int16 {
			q := kmsg.NewPtrCreateACLsRequest()
			q.Version = 3
			q.Creations = append(q.Creations, kmsg.CreateACLsRequestCreation{ResourceType: 2, ResourceName: "t", ResourcePatternType: 3,
				Principal: "User:*", Host: host, Operation: kmsg.ACLOperationWrite, PermissionType: permission})
			ask[*kmsg.CreateACLsResponse](admin, q)
			x := l.dialFrom("10.1.2.3")
			defer x.hangUpNow()
			return ask[*kmsg.ProduceResponse](x, produceTo(9, -1, "t", one("x"))).Topics[0].Partitions[0].ErrorCode
		}
		if code := writes(kmsg.ACLPermissionTypeAllow, "10.0.0.0/8"); code != 0 {
			t.Errorf("allowed: %d", code)
		}
		if code := writes(kmsg.ACLPermissionTypeDeny, "10.1.0.0/16"); code != 29 {
			t.Errorf("denied: %d", code)
		}
	})
}
