package serve

import (
	"strings"
	"testing"

	"holdfast/internal/config"
)

// The brokers of `holdfast dev` use consecutive ports. They must know each other's ports before they start, so port
// 0 is resolved to a real port.
func TestCountOn(t *testing.T) {
	if got, err := countOn("127.0.0.1", 9092, 2); got != "127.0.0.1:9094" || err != nil {
		t.Errorf("the third after 9092: %s, %v", got, err)
	}
	got, err := countOn("127.0.0.1", 0, 2)
	if port, ok := strings.CutPrefix(got, "127.0.0.1:"); !ok || len(port) < len("1024") || err != nil {
		t.Errorf("the third after 0: %s, %v", got, err)
	}
}

func TestOtherConsole(t *testing.T) {
	for _, c := range []struct {
		name, setting string
		down          [3]bool
		want          string
	}{
		{"the printed one is there", "", [3]bool{false, true, false}, ""},
		{"the printed one is gone", "", [3]bool{true, false, false}, "http://127.0.0.1:9645/"},
		{"the next one too", "", [3]bool{true, true, false}, "http://127.0.0.1:9646/"},
		{"all are gone", "", [3]bool{true, true, true}, ""},
		{"there is no console", "off", [3]bool{true, false, false}, ""},
	} {
		d := devCluster{first: &config.Broker{}}
		d.first.AdminConsole = c.setting
		for i, admin := range []string{"127.0.0.1:9644", "127.0.0.1:9645", "127.0.0.1:9646"} {
			d.brokers = append(d.brokers, &devBroker{Admin: admin, down: c.down[i]})
		}
		if got := d.otherConsole(); got != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}
