package peer

import (
	"fmt"
	"slices"
	"testing"
)

// TestPlaces_WhereABrokerIsLookedFor goes through the life of a broker that moves.
func TestPlaces_WhereABrokerIsLookedFor(t *testing.T) {
	p := newPlaces()
	p.named = []string{"a", "b", "c"}
	want := func(when, best string, guesses ...string) {
		t.Helper()
		if got := p.best(2); got != best {
			t.Errorf("%s: broker 2 is at %q, want %q", when, got, best)
		}
		if got := p.guesses(2, 0); !slices.Equal(got, guesses) {
			t.Errorf("%s: otherwise at %v, want %v", when, got, guesses)
		}
	}
	want("nothing is known", "", "a", "b", "c")
	p.prove(3, "c")
	want("broker 3 is connected", "", "a", "b")
	p.prove(2, "b")
	want("met at a named address", "b", "a")
	p.register(2, "advertised")
	want("registered", "advertised", "b", "a")
	p.own["a"] = true
	want("this broker is at a", "advertised", "b")
	p.hear([]string{"a", "new"})
	p.prove(2, "new")
	p.moved[2] = true
	want("found elsewhere", "new", "advertised", "b")
	p.register(2, "advertised")
	want("registered as before", "new", "advertised", "b")
	p.register(2, "newer")
	want("registered anew", "newer", "new", "b")
	p.prove(3, "new")
	want("somebody else is there", "newer", "b", "c")
	delete(p.met, 3)
	want("broker 3 is gone", "newer", "b", "c", "new")
}

// TestPlaces_AreBounded: however much others name, little is kept, little is tried at a
// time, and all of it in the end.
func TestPlaces_AreBounded(t *testing.T) {
	p := newPlaces()
	for i := range 10 * toldMax {
		p.hear([]string{fmt.Sprint(i)})
	}
	seen := map[string]bool{}
	for turn := range toldMax {
		list := p.guesses(2, turn)
		if len(list) != guessesMax {
			t.Fatalf("%d are tried in one turn", len(list))
		}
		for _, a := range list {
			seen[a] = true
		}
	}
	if len(p.told) != toldMax || len(seen) != toldMax || !seen[fmt.Sprint(10*toldMax-1)] {
		t.Errorf("%d are kept and %d tried, want the newest %d", len(p.told), len(seen), toldMax)
	}
}
