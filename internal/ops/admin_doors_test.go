package ops

import (
	"fmt"
	"strings"
	"testing"
)

func TestDoorAddress(t *testing.T) {
	for _, c := range []struct{ listen, host, address, why string }{
		{"127.0.0.1:9644", "127.0.0.1", "127.0.0.1:9644", ""},
		{"127.0.0.1:9644", "localhost", "127.0.0.1:9644", ""},
		{"127.0.0.1:9644", "here", "127.0.0.1:9644", ""},
		{"127.0.0.1:9644", "broker-1", "", "its own machine"},
		{"localhost:9644", "10.0.0.1", "", "its own machine"},
		{"[::1]:9644", "10.0.0.1", "", "its own machine"},
		{"0.0.0.0:9644", "broker-1", "broker-1:9644", ""},
		{"[::]:9644", "10.0.0.1", "10.0.0.1:9644", ""},
		{"https://:9644", "broker-1", "broker-1:9644", ""},
		{":9644", "broker-1", "broker-1:9644", ""},
		{"10.0.0.7:9644", "broker-1", "10.0.0.7:9644", ""},
		{"127.0.0.1:0", "127.0.0.1", "", "has no port"},
		{"", "127.0.0.1", "", "no admin listener"},
	} {
		address, err := doorAddress(c.listen, c.host, func(host string) bool { return host == "here" || IsLoopback(host) })
		if address != c.address || (err == nil) != (c.why == "") || !strings.Contains(fmt.Sprint(err), c.why) {
			t.Errorf("admin.listen=%s of %s: %q, %v; want %q, %q", c.listen, c.host, address, err, c.address, c.why)
		}
	}
}
