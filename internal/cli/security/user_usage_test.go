package security

import (
	"testing"

	"holdfast/internal/ops"
	"holdfast/internal/serving/userstats"
)

func TestKeepUsers_FindsAUserNamedOthers(t *testing.T) {
	const reported = "User:(others)"
	for _, name := range []string{"(others)", reported} {
		stats := ops.UserStats{Cluster: userstats.Cluster{Users: []userstats.User{{Name: "ann"}, {Name: reported}}}}
		uncounted, err := keepUsers(&stats, []string{name})
		if err != nil || len(uncounted) > 0 || len(stats.Users) != 1 || stats.Users[0].Name != reported {
			t.Errorf("%s: users %+v, uncounted %q, error %v; want only the user %s", name, stats.Users, uncounted, err, reported)
		}
	}
}
