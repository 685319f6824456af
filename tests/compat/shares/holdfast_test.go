package shares_test

import (
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/node"
	"holdfast/internal/platform/env"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/sizetest"
)

func TestSameAnswersAsKafka(t *testing.T) {
	sizetest.Slow(t)
	kafka := recorded(t)
	for _, sc := range scenes {
		t.Run(sc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				answers := sc.on(t, startInMemory(t))
				for _, a := range answers {
					theirs, known := kafka[a.step]
					meant, differs := meantAt(a.step)
					switch {
					case !known:
						t.Errorf("%s: Kafka's answer is not recorded", a.step)
					case differs && a.text != meant:
						t.Errorf("%s: got %q, want %q (Kafka: %q)", a.step, a.text, meant, theirs)
					case !differs && a.text != theirs:
						t.Errorf("%s: got %q, Kafka %q", a.step, a.text, theirs)
					}
				}
				steps := 0
				for step := range kafka {
					if strings.HasPrefix(step, sc.name+": ") {
						steps++
					}
				}
				if steps != len(answers) {
					t.Errorf("%d steps, and %d are recorded", len(answers), steps)
				}
			})
		})
	}
}

func TestDifferencesDiffer(t *testing.T) {
	kafka := recorded(t)
	for _, d := range differences {
		for step, ours := range d.ours {
			if theirs, known := kafka[step]; !known || theirs == ours {
				t.Errorf("%s: no difference from Kafka's %q is left of: %s", step, theirs, d.why)
			}
		}
	}
}

func meantAt(step string) (string, bool) {
	for _, d := range differences {
		if ours, differs := d.ours[step]; differs {
			return ours, true
		}
	}
	return "", false
}

func startInMemory(t *testing.T) broker {
	const addr = "broker:9092"
	var flags []config.Setting
	for _, kv := range append([]string{"listeners=PLAINTEXT://" + addr, "admin.listen="}, settings...) {
		key, value, _ := strings.Cut(kv, "=")
		flags = append(flags, config.Setting{Key: key, Value: value, Origin: "test"})
	}
	sources := config.Sources{Flags: flags, Hostname: "broker"}
	world := env.NewTest(1)
	brokertest.StartNode(t, sources, node.Options{Env: world.Host("broker", 2).Env, DataDir: "/data"})
	clients := world.Network.Host("client")
	return broker{addr: addr, dial: func() (net.Conn, error) { return clients.Dial(addr, time.Second) }}
}
