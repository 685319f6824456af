package access_test

import (
	"fmt"
	"testing"
	"time"

	"holdfast/internal/security/access"
)

func TestRecentUsers_AreBoundedAndExpire(t *testing.T) {
	var recent access.RecentUsers
	now := time.Unix(1_800_000_000, 0)
	for i := range access.TokenUsersMax + 1 {
		recent.Add(access.TokenUser{Principal: "User:a", Host: fmt.Sprint(i)}, now, time.Hour)
	}
	if users, isCut := recent.List(now); len(users) != access.TokenUsersMax || !isCut || access.UsersText(users, 1) != "User:a" {
		t.Errorf("%d users, cut: %t", len(users), isCut)
	}
	now = now.Add(time.Hour)
	recent.Add(access.TokenUser{Principal: "User:c"}, now, time.Hour)
	recent.Add(access.TokenUser{Principal: "User:b", DisplayName: "Bea"}, now, time.Hour)
	if users, isCut := recent.List(now); access.UsersText(users, 1) != "User:b (Bea) and 1 more" || isCut {
		t.Errorf("after an hour: %v, cut: %t", users, isCut)
	}
}
