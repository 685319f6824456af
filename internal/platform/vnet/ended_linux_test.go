package vnet

import (
	"net"
	"testing"
	"time"
)

func TestHasEnded_BehindUnreadBytes(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(err)
	defer func() { must(l.Close()) }()
	client, err := net.Dial("tcp", l.Addr().String())
	must(err)
	nc, err := l.Accept()
	must(err)
	defer func() { must(nc.Close()) }()
	_, err = client.Write([]byte("unread"))
	must(err)
	_, err = nc.Read(make([]byte, 1))
	must(err)
	if HasEnded(nc) {
		t.Fatal("unread bytes are taken for the end")
	}
	must(client.Close())
	for end := time.Now().Add(time.Minute); !HasEnded(nc); <-time.After(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("the end is not seen")
		}
	}
}
