package server

import (
	"bytes"
	"crypto/tls"
	"crypto/x509/pkix"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"runtime"
	"testing"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/security/certs/certstest"
)

// encryptedPair returns both ends of a TLS connection over a real socket, because only a socket can report pending
// input.
func encryptedPair(t *testing.T) (*conn, *tls.Conn) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	authority := certstest.New(t)
	own := authority.Issue(t, pkix.Name{CommonName: "broker"}, time.Hour).TLS()
	dialled, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	accepted, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	client := tls.Client(dialled, &tls.Config{RootCAs: authority.Pool(), ServerName: "broker"})
	s := &Server{o: Options{Clock: clock.Real{}}, ticks: clock.NewTicks(clock.Real{}), decryptBuffers: newDecryptBuffers()}
	c := newConn(s, accepted, &Listener{})
	server := tls.Server(&handshake{Conn: accepted, c: c, over: true}, &tls.Config{Certificates: []tls.Certificate{own}})
	c.stream = server
	t.Cleanup(func() {
		_ = dialled.Close()
		_ = accepted.Close()
	})
	shaken := make(chan error)
	go func() { shaken <- client.Handshake() }()
	if err := errors.Join(server.Handshake(), <-shaken); err != nil {
		t.Fatal(err)
	}
	return c, client
}

// Wherever decrypting ahead starts and stops, the reader must get the client's bytes in order, followed by EOF.
func TestDecrypter_KeepsTheStream(t *testing.T) {
	c, client := encryptedPair(t)
	sent := make([]byte, 3*decryptedMax)
	_, _ = rand.NewChaCha8([32]byte{}).Read(sent)
	go func() {
		_, _ = client.Write(sent) // a failed write shows up as missing bytes
		_ = client.CloseWrite()
	}()
	for !c.hasInput() {
		runtime.Gosched()
	}
	d, random := &c.decrypter, rand.New(rand.NewPCG(1, 1))
	var got []byte
	var err error
	ahead := 0
	for round := 0; err == nil; round++ {
		if d.begin(c, decryptAheadMin); d.done != nil {
			if c.isQuiet() {
				t.Fatal("the connection is called quiet while it is being decrypted")
			}
			if round%2 == 0 {
				<-d.done // the decrypter must not block on the client
			}
			d.end()
			ahead += len(d.plain)
		}
		p := make([]byte, 1+random.IntN(100_000))
		var n int
		n, err = d.read(c, p)
		got = append(got, p[:n]...)
	}
	if !errors.Is(err, io.EOF) || !bytes.Equal(got, sent) {
		t.Errorf("%d of %d bytes, or others: %v", len(got), len(sent), err)
	}
	if free := len(d.buffers); ahead == 0 || free != cap(d.buffers) {
		t.Errorf("%d bytes were decrypted ahead, and %d of %d buffers are free", ahead, free, cap(d.buffers))
	}
}
