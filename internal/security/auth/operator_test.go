package auth

// Goal: a broker accepts an operator login only from a party that knows the secret, and only on that party's own
// connection. An operator accepts only a real broker.
//
// Method and attacker as in model_test.go: the test explores every order of all messages that an attacker can send
// who sees every message but does not know the secret.
//
// Bounds: two honest logins on one side and one on the other, or one login relayed by the attacker; one attacker
// nonce, two clusters, two listeners, and all proofs observed so far.

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/protocol/kafka"
)

var (
	direct = ConnectionOf("127.0.0.1:5000", "127.0.0.1:9092")
	// The connections of a relay attack: from the operator to the attacker, and from the attacker to the broker.
	toAttacker   = ConnectionOf("127.0.0.1:5000", "127.0.0.1:6666")
	fromAttacker = ConnectionOf("127.0.0.1:5001", "127.0.0.1:9092")
)

// operatorWorld is the state of all honest clients and servers, and everything the attacker has observed.
type operatorWorld struct {
	clients []OperatorClient
	servers []OperatorServer
	signed  []*operatorTranscript // what each client has signed
	proven  []*operatorTranscript // what each server has accepted and signed
	nonces  []Nonce
	proofs  [][]byte
	trace   []string
}

func (w *operatorWorld) clone() *operatorWorld {
	return &operatorWorld{slices.Clone(w.clients), slices.Clone(w.servers), slices.Clone(w.signed), slices.Clone(w.proven),
		slices.Clone(w.nonces), slices.Clone(w.proofs), slices.Clone(w.trace)}
}

func (w *operatorWorld) note(format string, args ...any) {
	w.trace = append(w.trace, fmt.Sprintf(format, args...))
}

func (w *operatorWorld) violation(format string, args ...any) error {
	return fmt.Errorf("%s\n  %s", fmt.Sprintf(format, args...), strings.Join(w.trace, "\n  "))
}

func (w *operatorWorld) learn(proof []byte) {
	if !slices.ContainsFunc(w.proofs, func(p []byte) bool { return bytes.Equal(p, proof) }) {
		w.proofs = append(w.proofs, proof)
	}
}

// challenges returns all challenges that the attacker can forge in a broker's name.
func (w *operatorWorld) challenges() (list [][]byte) {
	for _, nonce := range w.nonces {
		for _, at := range []Connection{direct, toAttacker, fromAttacker} {
			for _, name := range listeners {
				for id := range byte(2) {
					b := append([]byte{operatorVersion}, nonce[:]...)
					b = append(b, (&kafka.ClusterID{1 + id})[:]...)
					list = append(list, append(at.append(b), name...))
				}
			}
		}
	}
	return list
}

func (w *operatorWorld) explore(states *int) error {
	*states++
	for i := range w.clients {
		messages := w.proofs
		if w.clients[i].state == greeted {
			messages = w.challenges()
		}
		for _, m := range messages {
			next := w.clone()
			if again, err := next.toClient(i, m); err != nil {
				return err
			} else if again {
				if err := next.explore(states); err != nil {
					return err
				}
			}
		}
	}
	for i := range w.servers {
		messages := w.proofs
		if w.servers[i].state == fresh {
			messages = nil
			for _, nonce := range w.nonces {
				messages = append(messages, append([]byte{operatorVersion}, nonce[:]...))
			}
		}
		for _, m := range messages {
			next := w.clone()
			if again, err := next.toServer(i, m); err != nil {
				return err
			} else if again {
				if err := next.explore(states); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

func (w *operatorWorld) toClient(i int, m []byte) (again bool, err error) {
	c := &w.clients[i]
	answer, done, err := c.Step(m)
	switch {
	case err != nil:
		return false, nil
	case !done:
		l := c.login
		w.signed[i] = &l
		w.learn(answer)
		w.note("operator %d is told nonce %d, cluster %d, %s, %v", i, l.nonces[1][0], l.cluster[0], l.listener, l.at)
		return true, nil
	}
	w.note("operator %d believes a proof", i)
	if !slices.ContainsFunc(w.proven, func(l *operatorTranscript) bool { return l != nil && *l == c.login }) {
		return false, w.violation("an operator took somebody for a broker")
	}
	return true, nil
}

func (w *operatorWorld) toServer(i int, m []byte) (again bool, err error) {
	s := &w.servers[i]
	answer, done, err := s.Step(m)
	switch {
	case err != nil:
		return false, nil
	case !done:
		w.nonces = append(w.nonces, s.login.nonces[1])
		w.note("broker %d, on %v, is greeted with nonce %d", i, s.login.at, m[1])
		return true, nil
	}
	w.note("broker %d believes a proof", i)
	if !slices.ContainsFunc(w.signed, func(l *operatorTranscript) bool { return l != nil && *l == s.login }) {
		return false, w.violation("a broker took somebody for an operator")
	}
	l := s.login
	w.proven[i] = &l
	w.learn(answer)
	return true, nil
}

// exploreLogins explores every configuration of clients and servers, and returns the first violation.
func exploreLogins(prove func(operatorTranscript, Secret, role) Proof) (states int, err error) {
	for _, cast := range []struct{ clients, servers []Connection }{
		{[]Connection{direct, direct}, []Connection{direct}}, // the client port is reused
		{[]Connection{direct}, []Connection{direct, direct}},
		{[]Connection{toAttacker}, []Connection{fromAttacker}},
	} {
		w := &operatorWorld{nonces: []Nonce{nonceOf(99)}, proofs: [][]byte{make([]byte, len(Proof{}))}}
		for i, at := range cast.clients {
			c := NewOperatorClient(secret, nonceOf(10+i), func(x Connection) bool { return x == at })
			c.prove = prove
			w.clients, w.signed, w.nonces = append(w.clients, *c), append(w.signed, nil), append(w.nonces, nonceOf(10+i))
		}
		for i, at := range cast.servers {
			s := NewOperatorServer(secret, cluster, listeners[0], at, nonceOf(20+i))
			s.prove = prove
			w.servers, w.proven = append(w.servers, *s), append(w.proven, nil)
		}
		if err := w.explore(&states); err != nil {
			return states, err
		}
	}
	return states, nil
}

func TestOperator_NobodyIsMistaken(t *testing.T) {
	states, err := exploreLogins(operatorTranscript.prove)
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%d states, no violation", states)
	forget := func(change func(*operatorTranscript)) func(operatorTranscript, Secret, role) Proof {
		return func(l operatorTranscript, s Secret, r role) Proof { change(&l); return l.prove(s, r) }
	}
	mutants := map[string]func(operatorTranscript, Secret, role) Proof{
		"the role is not covered":             func(l operatorTranscript, s Secret, _ role) Proof { return l.prove(s, roleInitiator) },
		"the operator's nonce is not covered": forget(func(l *operatorTranscript) { l.nonces[0] = Nonce{} }),
		"the broker's nonce is not covered":   forget(func(l *operatorTranscript) { l.nonces[1] = Nonce{} }),
		"the cluster is not covered":          forget(func(l *operatorTranscript) { l.cluster = kafka.ClusterID{} }),
		"the connection is not covered":       forget(func(l *operatorTranscript) { l.at = Connection{} }),
		"the listener is not covered":         forget(func(l *operatorTranscript) { l.listener = "" }),
	}
	for _, name := range slices.Sorted(maps.Keys(mutants)) {
		if states, err := exploreLogins(mutants[name]); err == nil {
			t.Errorf("mutant %q was not refuted in %d states", name, states)
		}
	}
}

// An operator who signed challenges for any connection would let a relaying attacker log in. The check of the
// connection must prevent that.
func TestOperator_IsNotRelayed(t *testing.T) {
	in := func(isOwn func(Connection) bool) bool {
		c := NewOperatorClient(secret, nonceOf(1), isOwn)
		s := NewOperatorServer(secret, cluster, "SASL_SSL", fromAttacker, nonceOf(2))
		challenge, _, err := s.Step(c.Hello())
		if err != nil {
			t.Fatal(err)
		}
		proof, _, err := c.Step(challenge)
		if err != nil {
			return false
		}
		_, done, _ := s.Step(proof)
		return done
	}
	if !in(func(Connection) bool { return true }) || in(func(at Connection) bool { return at == toAttacker }) {
		t.Error("not the check of the connection decides")
	}
}

// Every message signed with the secret starts with a context string, and no context string may be a prefix of
// another.
func TestOperator_ProofsOfOneKind(t *testing.T) {
	all := []string{contextOperator, context, contextFounded, "holdfast founding, version 1"}
	for i, x := range all {
		for j, y := range all {
			if i != j && strings.HasPrefix(x, y) {
				t.Errorf("%q begins with %q", x, y)
			}
		}
	}
}

func TestOperator_OnlyOnTheSameMachine(t *testing.T) {
	for _, test := range []struct {
		client, broker string
		ok             bool
	}{
		{"127.0.0.1:5000", "127.0.0.1:9092", true},
		{"[::ffff:127.0.0.1]:5000", "127.0.0.1:9092", true},
		{"[::1]:5000", "[::1]:9092", true},
		{"10.0.0.5:5000", "10.0.0.5:9092", true}, // the broker does not listen on loopback
		{"[fe80::1%eth0]:5000", "[fe80::1%eth0]:9092", true},
		{"10.0.0.6:5000", "10.0.0.5:9092", false},
		{"127.0.0.1:5000", "10.0.0.5:9092", false},
		{"172.17.0.1:5000", "172.17.0.2:9092", false},
		{"pipe", "pipe", false},
	} {
		at := ConnectionOf(test.client, test.broker)
		c := NewOperatorClient(secret, nonceOf(1), func(own Connection) bool { return own == at })
		s := NewOperatorServer(secret, cluster, "A", at, nonceOf(2))
		message, done := c.Hello(), false
		for range 2 {
			answer, in, err := s.Step(message)
			if err != nil {
				break
			}
			if message, done, err = c.Step(answer); err != nil || done != in {
				t.Fatalf("%s: %v, %t after %t", test.client, err, done, in)
			}
		}
		if done != test.ok {
			t.Errorf("from %s to %s: %t", test.client, test.broker, done)
		}
	}
}

func TestOperator_NeedsTheSecret(t *testing.T) {
	other := Secret{key: []byte("another secret of 32 bytes or so")}
	for name, theirs := range map[string]Secret{"none": {}, "another": other} {
		c := NewOperatorClient(secret, nonceOf(1), func(Connection) bool { return true })
		s := NewOperatorServer(theirs, cluster, "A", direct, nonceOf(2))
		message := c.Hello()
		var err error
		for err == nil {
			if message, _, err = s.Step(message); err == nil {
				message, _, err = c.Step(message)
			}
		}
		if !strings.Contains(err.Error(), "secret") || s.state != over {
			t.Errorf("%s: %v", name, err)
		}
		if _, done, err := s.Step(nil); done || err == nil {
			t.Errorf("%s: goes on after a refusal", name)
		}
	}
}

// During a rotation the secret file holds two secrets. Login must work even if the broker and the CLI read the file
// at different steps of the rotation.
func TestOperator_WhileTheSecretChanges(t *testing.T) {
	old, next := secret.key, []byte("another secret of 32 bytes or so")
	for _, theirs := range []Secret{{old, next}, {next, old}} {
		for _, own := range []Secret{{key: old}, {old, next}, {next, old}, {key: next}} {
			c := NewOperatorClient(own, nonceOf(1), func(Connection) bool { return true })
			s := NewOperatorServer(theirs, cluster, "A", direct, nonceOf(2))
			message, done := c.Hello(), false
			for range 2 {
				answer, _, err := s.Step(message)
				if err != nil {
					t.Fatal(err)
				}
				if message, done, err = c.Step(answer); err != nil {
					t.Fatal(err)
				}
			}
			if !done {
				t.Error("not logged in")
			}
		}
	}
}

// No input from the peer may complete a login or make either state machine panic.
func FuzzOperator(f *testing.F) {
	c := NewOperatorClient(secret, nonceOf(1), func(Connection) bool { return true })
	s := NewOperatorServer(secret, cluster, "SASL_SSL", direct, nonceOf(2))
	challenge, _, _ := s.Step(c.Hello())
	f.Add(c.Hello(), challenge)
	f.Add([]byte{}, challenge[:len(challenge)-9])
	f.Add([]byte{1}, append(challenge, make([]byte, 300)...))
	f.Fuzz(func(t *testing.T, first, second []byte) {
		s := NewOperatorServer(secret, cluster, "A", direct, nonceOf(3))
		if _, done, _ := s.Step(first); done {
			t.Error("in at once")
		}
		if _, done, _ := s.Step(second); done {
			t.Error("a stranger is in")
		}
		c := NewOperatorClient(secret, nonceOf(4), func(Connection) bool { return true })
		if _, done, _ := c.Step(second); done {
			t.Error("a broker without a proof")
		}
		if _, done, _ := c.Step(first); done {
			t.Error("a broker with a wrong proof")
		}
	})
}
