package dialog

import (
	"errors"
	"strings"
	"testing"
)

func TestName_DoesNotGuessIfTheLookupFails(t *testing.T) {
	denied := func(string) (bool, error) { return false, errors.New("denied") }
	name, err := Name("app ", denied)
	if err == nil || !strings.Contains(err.Error(), `if you mean "app"`) {
		t.Errorf("got %q and %v, want an error that names the trimmed name", name, err)
	}
	name, err = Name("app", denied)
	if name != "app" || err != nil {
		t.Errorf("got %q and %v, want the name without a lookup", name, err)
	}
}
