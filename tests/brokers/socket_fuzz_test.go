package brokers_test

import (
	"context"
	"crypto/x509/pkix"
	"io"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/config"
	"holdfast/internal/node"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/auth"
	"holdfast/internal/security/certs/certstest"
)

// streams are what well-behaved clients send on one connection: the valid
// prefixes, and the corpus.
func streams(r *reviewClient) (out [][]byte) {
	for key := int16(0); key <= kmsg.MaxKey; key++ {
		q := kmsg.RequestForKey(key)
		if q == nil {
			continue
		}
		for _, v := range []int16{0, q.MaxVersion() / 2, q.MaxVersion()} {
			q.SetVersion(v)
			out = append(out, r.frame(q))
		}
	}
	out = append(out, r.frame(reviewProduce("t", 100)), r.frame(reviewFetch("t", 1, 10, 0)))
	return out
}

// FuzzSocket sends a valid stream and then what the fuzzer makes of another one,
// ends its side, and reads what comes. Goal: the whole broker neither panics nor
// stops, the connection ends soon, and a neighbour is served as before.
func FuzzSocket(f *testing.F) {
	ground := env.NewTest(1)
	n := reviewNode(f, ground)
	f.Cleanup(func() { _ = n.Stop(context.Background()) })
	neighbour := reviewDial(f, ground)
	neighbour.create("t")
	neighbour.create("quiet")
	valid := streams(neighbour)
	for i, s := range valid {
		f.Add(uint16(i), s)
		f.Add(uint16(i), s[:len(s)/2])
	}
	f.Add(uint16(3), []byte{0x7f, 0xff, 0xff, 0xff})
	f.Add(uint16(4), []byte{0xff, 0xff, 0xff, 0xff, 0, 0})
	f.Fuzz(func(t *testing.T, prefix uint16, tail []byte) {
		neighbour.t = t
		endsSoon(t, ground, "127.0.0.1:9092", append(slices.Clone(valid[int(prefix)%len(valid)]), tail...), func() {
			q := reviewProduce("quiet", 10)
			code := neighbour.ask(q, 0).(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode
			if kafka.ErrorCode(code) == kafka.ErrUnknownTopicOrPartition { // the fuzzer may have found its name
				neighbour.create("quiet")
			} else if code != 0 {
				t.Fatalf("a neighbour gets %v", kafka.ErrorCode(code))
			}
		})
	})
}

// endsSoon sends bytes, ends its side, and reads what comes while somebody else is served.
func endsSoon(t *testing.T, ground *env.Test, address string, send []byte, meanwhile func()) {
	t.Helper()
	c, err := ground.Net.Dial(address, time.Second)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(20 * time.Second))
	done := make(chan error, 1)
	go func() {
		_, err := io.Copy(io.Discard, c)
		done <- err
	}()
	_, _ = c.Write(send)
	_ = c.(interface{ CloseWrite() error }).CloseWrite()
	meanwhile()
	_ = c.SetReadDeadline(time.Now().Add(20 * time.Second))
	if err, isTimeout := (<-done).(interface{ Timeout() bool }); isTimeout && err.Timeout() {
		t.Fatal("the connection does not end")
	}
}

// FuzzStrangers sends what somebody could who has no login: to a listener with TLS, and to one with
// logins, behind the beginning of each kind of them. Goal: as for FuzzSocket, and nothing is written.
func FuzzStrangers(f *testing.F) {
	authority := certstest.New(f)
	own := authority.Issue(f, pkix.Name{CommonName: "broker"}, time.Hour)
	c, _, err := config.Load(config.Sources{Hostname: "broker", Flags: []config.Setting{
		setting("listeners", "PLAINTEXT://127.0.0.1:9092,SASL_PLAINTEXT://127.0.0.1:9093,SASL_SSL://127.0.0.1:9094"),
		setting("sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512"), setting("sasl.plain.without.encryption", "true"),
		setting("ssl.keystore.key", own.KeyPEM(f)), setting("ssl.keystore.certificate.chain", own.PEM()), setting("admin.listen", ""),
		setting("connection.failed.authentication.delay.ms", "0")}})
	if err != nil {
		f.Fatal(err)
	}
	ground := env.NewTest(1)
	n, err := node.Start(context.Background(), node.Options{Env: ground.Env, Config: c, DataDir: "/data",
		Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		f.Fatal(err)
	}
	f.Cleanup(func() { _ = n.Stop(context.Background()) })
	neighbour := reviewDial(f, ground)
	neighbour.create("t")
	begins := [][]byte{nil}
	for _, mechanism := range []string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", auth.OperatorMechanism} {
		for version := range int16(2) { // the messages of version 0 have no requests around them
			q := kmsg.NewPtrSASLHandshakeRequest()
			q.Version, q.Mechanism = version, mechanism
			begins = append(begins, neighbour.frame(q))
		}
	}
	login := kmsg.NewPtrSASLAuthenticateRequest()
	login.Version, login.SASLAuthBytes = 1, []byte("n,,n=user,r=rOprNGfwEbeRWgbNEkqO")
	for i := range begins {
		f.Add(false, uint8(i), slices.Concat(neighbour.frame(login), neighbour.frame(login)))
		f.Add(false, uint8(i), append([]byte{0, 0, 0, 32}, login.SASLAuthBytes...))
		f.Add(false, uint8(i), slices.Concat([]byte{0, 0, 0, 7}, []byte("\x00bob\x00no"), neighbour.frame(reviewProduce("t", 10))))
	}
	f.Add(true, uint8(0), []byte{0x16, 3, 1, 0, 200, 1, 0, 0, 196, 3, 3})
	f.Add(true, uint8(0), []byte("GET / HTTP/1.1\r\n\r\n"))
	f.Fuzz(func(t *testing.T, encrypted bool, begin uint8, tail []byte) {
		neighbour.t = t
		address := "127.0.0.1:9093"
		if encrypted {
			address = "127.0.0.1:9094"
		}
		endsSoon(t, ground, address, append(slices.Clone(begins[int(begin)%len(begins)]), tail...), func() {})
		q := kmsg.NewPtrListOffsetsRequest()
		q.Version, q.ReplicaID = 1, -1
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Timestamp = -1
		q.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: "t", Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}}}
		if got := neighbour.ask(q, 0).(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0]; got.ErrorCode != 0 || got.Offset != 0 {
			t.Fatalf("a stranger has written: %+v", got)
		}
	})
}
