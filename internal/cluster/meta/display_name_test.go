package meta_test

import (
	"strings"
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// No display name changes the principal that is read back.
func FuzzDisplayName(f *testing.F) {
	f.Add("User:7f", "Ann (Payments)")
	f.Add("User:CN=a (b)", "")
	f.Add("User:admin\u00a0(x)", "\u00a0(")
	f.Add("User:"+strings.Repeat("x", 120), "Ann")
	f.Fuzz(func(t *testing.T, user, name string) {
		gotUser, gotName := meta.SplitDisplayName(meta.JoinDisplayName(kafka.Principal(user), name))
		if string(gotUser) != strings.ReplaceAll(user, "\u00a0(", " (") || gotName != name && (gotName != "" || len(user+name) <= 124) {
			t.Errorf("got %q and %q", gotUser, gotName)
		}
	})
}
