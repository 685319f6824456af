package controller_test

import (
	"testing"

	"holdfast/internal/cluster/policy"
	"holdfast/internal/config"
)

// Broker 3 had unlimited retention and has left. If another broker's configuration file disappears and returns, the
// effective retention must not be lowered.
func TestLeaving_AFileThatComesBackIsNoChange(t *testing.T) {
	const less, other = "log.retention.ms=3000", "log.retention.ms=4000"
	for name, c := range map[string]struct {
		files [][]string // broker 1's configuration file at each successive start
		want  string
	}{
		"one start without the file": {[][]string{nil, {less}}, "-1"},
		"two, and twice":             {[][]string{nil, nil, {less}, nil, {less}, {less}}, "-1"},
		"back with another value":    {[][]string{nil, {other}}, "-1"},
		"back, and changed later":    {[][]string{nil, {less}, {other}}, "-1"},
		"raised, and undone":         {[][]string{{other}, {less}}, "-1"},
	} {
		for way, leave := range waysToLeave {
			w := newWorld(t, 3)
			w.state(1, less)
			w.state(2, less)
			w.state(3, "log.retention.ms=-1")
			leave(w)
			for _, file := range c.files {
				w.state(1, file...)
			}
			d := policy.Read(w.image)
			if got := d.InForce()[config.RetentionMsKey]; got != c.want || !d.IsSettled() {
				t.Errorf("%s, %s: in force is %s, want %s; settled: %t", name, way, got, c.want, d.IsSettled())
			}
		}
	}
}
