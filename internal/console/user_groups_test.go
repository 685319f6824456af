package console

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"holdfast/internal/platform/clock"
	"holdfast/internal/security/access"
	"holdfast/internal/serving/admin"
)

// dialRecorder is an admin.Host that remembers for whom it last dialled.
type dialRecorder struct {
	admin.Host
	last admin.User
}

func (h *dialRecorder) Dial(_ context.Context, _ string, who admin.User, _ netip.AddrPort) (net.Conn, error) {
	h.last = who
	return nil, errors.New("no broker")
}

func TestUserGroups_SeparateClientsAndCaches(t *testing.T) {
	host := &dialRecorder{}
	pool := userPool{ctx: t.Context(), clock: clock.Real{}, host: host}
	defer pool.close()
	caches, viewers := map[*cache]bool{}, map[string]bool{}
	all := []access.UserGroups{"", access.NewUserGroups(nil, true), access.NewUserGroups([]string{"a"}, false)}
	for _, groups := range append(all, all...) {
		who := admin.User{Principal: "User:ann", Groups: groups}
		x, err := pool.acquire(who, netip.MustParseAddrPort("127.0.0.1:1"))
		if err != nil {
			t.Fatal(err)
		}
		if _, _ = x.dial(t.Context(), "a:1"); host.last != who {
			t.Errorf("%+v dials as %+v", who, host.last)
		}
		r := Request{Request: httptest.NewRequest("GET", "/", nil), User: who.Principal, visitor: visitor{groups: groups}}
		caches[x.cache], viewers[r.Viewer()] = true, true
	}
	if len(caches) != len(all) || len(viewers) != len(all) {
		t.Errorf("%d caches and %d viewers for %d lists of groups", len(caches), len(viewers), len(all))
	}
}

func TestDescribeGroups(t *testing.T) {
	var many []string
	for i := range groupsShown + 2 {
		many = append(many, fmt.Sprintf("g%03d", i))
	}
	for groups, want := range map[access.UserGroups]string{
		access.NewUserGroups(nil, false):                "",
		access.NewUserGroups([]string{"b", "a"}, false): "a, b",
		access.NewUserGroups(nil, true):                 "unknown (the broker has no complete list",
		access.NewUserGroups([]string{"a"}, true):       "a (the broker has no complete list",
		access.NewUserGroups(many, false):               strings.Join(many[:groupsShown], ", ") + " and 2 more",
	} {
		if got := describeGroups(groups); !strings.HasPrefix(got, want) || !groups.IsIncomplete() && got != want {
			t.Errorf("groups %q: got %q, want %q", groups, got, want)
		}
	}
}
