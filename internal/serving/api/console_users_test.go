package api

import (
	"strings"
	"testing"
)

// No console message may yield a broker or operator principal.
func FuzzParseGuest(f *testing.F) {
	for _, seed := range []string{"", "192.0.2.1:5 User:CN=a b", "[::1]:5 User:a", "127.0.0.1:5 Operator:local", "127.0.0.1:5 Broker:1",
		"console User:a", "127.0.0.1:5"} {
		f.Add(seed)
	}
	if got, ok := parseConsoleUser([]byte("[::1]:5 User:a")); !ok || got.Principal != "User:a" {
		f.Fatalf("a good seed is read as %v, %t", got, ok)
	}
	f.Fuzz(func(t *testing.T, message string) {
		guest, ok := parseConsoleUser([]byte(message))
		if !ok {
			return
		}
		if again, _ := parseConsoleUser(guest.Message()); again != guest || !strings.HasPrefix(string(guest.Principal), "User:") {
			t.Errorf("%q is %v, and then %v", message, guest, again)
		}
	})
}
