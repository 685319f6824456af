package cli_test

import (
	"strings"
	"testing"
)

func TestUnits_EveryCommandSendsPlainNumbers(t *testing.T) {
	t.Parallel()
	at, addr, _ := keepingBroker(t)
	at("topic create a --set retention.ms=7d -s retention.bytes=1GiB").want(t, 0, "retention.bytes=1073741824, retention.ms=604800000")
	at("topic alter a --set retention.ms=2w").want(t, 0, "604800000 -> 1209600000")
	at("cluster config set log.retention.ms=30d").want(t, 0, "log.retention.ms=2592000000")
	at("group config set g consumer.session.timeout.ms=50s").want(t, 0, "consumer.session.timeout.ms=50000")
	const file = "name: a\nconfigs: {retention.ms: 14d, segment.bytes: 1MiB}"
	hf(t, file, "topic", "apply", "-f", "-", "-b", addr).want(t, 0, "altered (segment.bytes: 1073741824 -> 1048576;")
	hf(t, file, "topic", "apply", "-f", "-", "-b", addr).want(t, 0, "unchanged")
	hf(t, "name: a\nconfigs: {retention.ms: 1y}", "topic", "apply", "-f", "-", "-b", addr).want(t, 2, "topic a: retention.ms=1y")
	for _, line := range []string{"topic create b -s", "topic alter a -s", "cluster config set", "group config set g", "bench -s",
		"verify -s"} {
		at(line+" segment.bytes=1G").want(t, 2, "such as 1GiB")
	}
	hf(t, "", "server", "--set", "log.retention.ms=1y").want(t, 2, "such as 7d")
}

func TestWords_OfOtherToolsWork(t *testing.T) {
	t.Parallel()
	at, _, _ := keepingBroker(t)
	at("topic produce orders -k key").want(t, 0)
	if r := at("topic consume orders -o 2 -n 2 -f %k=%v,").want(t, 0); r.out != "key=first,key=second," {
		t.Errorf("got %q", r.out)
	}
	if r := at("group reset billing --topic orders --to start"); strings.Contains(r.err, "resend") || !strings.Contains(r.out, "orders") {
		t.Errorf("want the plan of `group seek`, got %+v", r)
	}
}
