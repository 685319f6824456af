package cli_test

import (
	"strings"
	"testing"

	"holdfast/internal/config"
)

func TestGroupAccept_EndsWhatDescribeAndDoctorShow(t *testing.T) {
	t.Parallel()
	addr, secret := realBroker(t, config.Setting{Key: "listeners", Value: "PLAINTEXT://127.0.0.1:0"},
		config.Setting{Key: "offsets.topic.num.partitions", Value: "1"})
	at := func(line string) result { return hf(t, "a\nb\nc\nd\ne\n", append(strings.Fields(line), "-b", addr)...) }
	operate := func(line string) result { return at(line + " -X broker.secret.file=" + secret) }
	at("topic create shop -p 1").want(t, 0)
	at("produce shop").want(t, 0)
	at("group seek billing --topic shop --to 1 --yes").want(t, 0)
	at("topic trim shop --offset 3 --yes").want(t, 0)
	await(t, "the gap is stored", func() bool { return strings.Contains(at("group describe billing").out, "has missed 2 offsets") })
	at("group seek billing --to end --yes").want(t, 0)
	const seek = "holdfast group seek billing --topic shop -p 0 --to 3\n"
	at("group describe billing").want(t, 0, "1 to 2", "trim", "3 to 4", seek, "holdfast group accept billing")
	at("group describe billing -O json").want(t, 0, `"cause": "trim"`, `"first_offset": 1`, `"possibly_skipped"`)
	at("doctor --topic shop").want(t, 10, `group "billing" has missed records`, "holdfast group describe billing")
	at("group accept nobody --yes").want(t, 1)
	at("group accept billing --topic other --yes").want(t, 0, "no missed records")
	at("group accept billing --dry-run").want(t, 0, "would-accept (2 missed offsets")
	at("topic alter shop --set retention.bytes=1 --yes").want(t, 0)
	at("group seek billing --to start").want(t, 0, "due for deletion")

	operate("acl create ANONYMOUS --allow describe --group billing").want(t, 0)
	operate("cluster config set security.mode=enforce").want(t, 0)
	if r := at("group describe billing"); strings.Contains(r.out, "shop") {
		t.Errorf("a topic that the user may not see is shown: %s", r.out)
	}
	operate("acl create ANONYMOUS --allow describe --topic shop").want(t, 0)
	at("group accept billing --yes").want(t, 1, "READ on group billing")
	operate("acl create ANONYMOUS --allow read --group billing").want(t, 0)
	at("group accept billing --yes").want(t, 1, "READ on")
	operate("acl create ANONYMOUS --allow read --topic shop").want(t, 0)
	at("group accept billing --yes").want(t, 0, "billing shop: accepted")
	if r := at("group describe billing").want(t, 0); strings.Contains(r.out, "missed") {
		t.Errorf("after the accept: %s", r.out)
	}
}

func TestGroupAccept_TakesSeveralNamesAndPatterns(t *testing.T) {
	t.Parallel()
	addr, _ := realBroker(t, config.Setting{Key: "listeners", Value: "PLAINTEXT://127.0.0.1:0"},
		config.Setting{Key: "offsets.topic.num.partitions", Value: "1"})
	at := func(line string) result { return hf(t, "a\nb\nc\n", append(strings.Fields(line), "-b", addr)...) }
	at("topic create shop -p 1").want(t, 0)
	at("produce shop").want(t, 0)
	for _, group := range []string{"console-consumer-1", "console-consumer-2", "load-test", "audit", "billing"} {
		at("group seek "+group+" --topic shop --to 1 --yes").want(t, 0)
	}
	at("topic trim shop --offset 3 --yes").want(t, 0)
	await(t, "the gaps are stored", func() bool { return strings.Count(at("group accept * --dry-run").out, "would-accept") == 5 })
	at("group accept console-consumer-* load-test").want(t, 2, "what 3 groups have missed")
	at("group accept console-consumer-* load-test --yes").want(t, 0,
		"console-consumer-1 shop: accepted", "console-consumer-2 shop: accepted", "load-test shop: accepted")
	at("group accept console-consumer-* --yes").want(t, 0, "no missed records")
	at("group accept [ --yes").want(t, 2, "not a valid pattern")
	at("group accept absent audit --yes").want(t, 1, "absent").without(t, "accepted")
	at("group accept audit --yes").want(t, 0, "audit shop: accepted")
	if r := at("group accept * --dry-run").want(t, 0, "billing shop"); strings.Count(r.out, "would-accept") != 1 {
		t.Errorf("left are: %s", r.out)
	}
}
