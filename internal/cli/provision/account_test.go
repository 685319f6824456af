//go:build unix

package provision

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestLookUpAccount_TakesAUidOrAUserOfADirectory(t *testing.T) {
	bin := t.TempDir()
	const getent = "#!/bin/sh\n[ \"$*\" = 'passwd -- from-ldap' ] || exit 2\necho 'from-ldap:*:4711:4712:Broker:/:/bin/false'\n"
	if err := os.WriteFile(filepath.Join(bin, "getent"), []byte(getent), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", bin)
	for name, want := range map[string]account{"root": {0, 0}, "4713": {4713, -1}, "from-ldap": {4711, 4712}} {
		if got, err := lookUpAccount(t.Context(), name); got != want || err != nil {
			t.Errorf("lookUpAccount(%q) = %v, %v, want %v", name, got, err, want)
		}
	}
	for _, name := range []string{"not-there", "-1", "4294967295"} {
		if got, err := lookUpAccount(t.Context(), name); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("lookUpAccount(%q) = %v, %v, want an error that names the user", name, got, err)
		}
	}
}
