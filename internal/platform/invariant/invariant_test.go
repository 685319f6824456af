package invariant_test

import (
	"errors"
	"testing"

	"holdfast/internal/platform/invariant"
)

func panicOf(f func()) (got any) {
	defer func() { got = recover() }()
	f()
	return nil
}

func TestCheck_PanicsWithItsMessageAndOnlyWhenItFails(t *testing.T) {
	if got := panicOf(func() { invariant.Check(true, "never") }); got != nil {
		t.Errorf("panic %v", got)
	}
	if got := panicOf(func() { invariant.Check(false, "end %d", 7) }); got != "invariant: end 7" {
		t.Errorf("panic %v", got)
	}
	if got := panicOf(func() { invariant.Unreachable("state %q", "x") }); got != `invariant: unreachable: state "x"` {
		t.Errorf("panic %v", got)
	}
}

// offAndOn calls test without the expensive assertions, and then with them.
func offAndOn(test func()) {
	defer func(was bool) { invariant.ExpensiveEnabled = was }(invariant.ExpensiveEnabled)
	for _, invariant.ExpensiveEnabled = range []bool{false, true} {
		test()
	}
}

func TestSpoil_OverwritesOnlyWhereItIsEnabled(t *testing.T) {
	offAndOn(func() {
		freed := []byte("record")
		invariant.Spoil(freed)
		if spoiled := string(freed) == "\xdd\xdd\xdd\xdd\xdd\xdd"; spoiled != invariant.ExpensiveEnabled {
			t.Errorf("%q, enabled %v", freed, invariant.ExpensiveEnabled)
		}
	})
}

func TestExpensive_RunsOnlyWhereItIsEnabled(t *testing.T) {
	offAndOn(func() {
		ran := false
		got := panicOf(func() {
			invariant.Expensive(func() error { ran = true; return errors.New("broken") })
		})
		if ran != invariant.ExpensiveEnabled || (got != nil) != invariant.ExpensiveEnabled {
			t.Errorf("ran %v, panic %v, enabled %v", ran, got, invariant.ExpensiveEnabled)
		}
		if got := panicOf(func() { invariant.Expensive(func() error { return nil }) }); got != nil {
			t.Errorf("panic %v", got)
		}
	})
}
