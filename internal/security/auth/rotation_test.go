package auth_test

import (
	"strings"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/auth"
)

// A rotation adds the new secret to every broker's file, then moves it first, then removes the old secret. Brokers
// at adjacent steps must always be able to authenticate each other.
func TestSecret_ChangesBrokerByBroker(t *testing.T) {
	var c counter
	read := func(lines ...string) auth.Secret {
		s, err := auth.ParseSecret(strings.Join(lines, "\n"))
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	old, next := auth.NewSecret(&c).Text(), auth.NewSecret(&c).Text()
	steps := []auth.Secret{read(old), read(old, next), read(next, old), read(next)}
	one, two := auth.Identity{Broker: 1, Cluster: kafka.ClusterID{1}}, auth.Identity{Broker: 2, Cluster: kafka.ClusterID{1}}
	for i, a := range steps {
		for j, b := range steps {
			_, err := shake(one, two, a, b, 2)
			if apart := i < 2 && j == 3 || i > 1 && j == 0; apart != (err != nil) { // never true for adjacent steps
				t.Errorf("steps %d and %d: %v", i, j, err)
			}
		}
	}
	if steps[1].Equal(steps[2]) || !steps[1].Equal(read(old, next)) || read(steps[2].Text()).Equal(steps[1]) {
		t.Error("two secrets in another order are another secret")
	}
	for name, text := range map[string]string{"none": " \n", "three": old + next + old, "a short one": old + "abcd"} {
		if _, err := auth.ParseSecret(text); err == nil {
			t.Errorf("%s: taken", name)
		}
	}
}

// A text must either be rejected, or parse to a secret that round-trips.
func FuzzParseSecret(f *testing.F) {
	var c counter
	good := auth.NewSecret(&c).Text()
	f.Add(good)
	f.Add(auth.NewSecret(&c).Text() + strings.ToUpper(auth.NewSecret(&c).Text()))
	f.Add("0x00\n")
	if got, err := auth.ParseSecret(good); err != nil || got.Text() != good {
		f.Fatalf("a good seed is refused, or read as another secret: %v", err)
	}
	f.Fuzz(func(t *testing.T, text string) {
		s, err := auth.ParseSecret(text)
		if err != nil {
			if !s.IsZero() {
				t.Error("an error, and a secret")
			}
			return
		}
		if again, err := auth.ParseSecret(s.Text()); err != nil || !again.Equal(s) || len(s.Accepted()) != len(strings.Fields(text)) {
			t.Errorf("%q is read as another secret: %v", text, err)
		}
	})
}
