package cli_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestTopic_EveryWayToASingleCopyWarns(t *testing.T) {
	c, err := kfake.NewCluster(kfake.NumBrokers(3))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	addr := strings.Join(c.ListenAddrs(), ",")
	const own = "each partition has a single copy on one of 3 brokers"
	hf(t, "", "topic", "create", "old", "-r", "3", "-b", addr).want(t, 0)
	for _, file := range []string{"name: new\nreplicas: 1\n", "name: old\nreplicas: 1\n"} {
		hf(t, file, "topic", "apply", "-f", "-", "--dry-run", "-b", addr).want(t, 0, own)
	}

	// With default settings, the warning must come from the broker, because only the broker knows its defaults.
	said := kmsg.StringPtr("too few")
	c.ControlKey(int16(kmsg.CreateTopics), func(q kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		r := q.ResponseKind().(*kmsg.CreateTopicsResponse)
		r.Topics = []kmsg.CreateTopicsResponseTopic{{Topic: "t", ErrorMessage: said}}
		return r, nil, true
	})
	c.ControlKey(int16(kmsg.CreatePartitions), func(q kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		r := q.ResponseKind().(*kmsg.CreatePartitionsResponse)
		r.Topics = []kmsg.CreatePartitionsResponseTopic{{Topic: "old", ErrorMessage: said}}
		return r, nil, true
	})
	for _, x := range [][2]string{{"", "create t"}, {"name: t\n", "apply -f -"}, {"", "alter old -p 99"},
		{"name: old\npartitions: 99\n", "apply -f -"}} {
		r := hf(t, x[0], strings.Fields("topic "+x[1]+" -b "+addr)...).want(t, 0)
		if n := strings.Count(r.err, ": too few"); n != 1 {
			t.Errorf("%q warns %d times: %s", x, n, r.err)
		}
	}
}
