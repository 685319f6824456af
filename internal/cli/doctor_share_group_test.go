package cli_test

import (
	"strings"
	"testing"
)

// The doctor warns if it cannot learn the offsets of a group. A share group whose start offsets it has read is no such group.
func TestDoctor_KnowsTheOffsetsOfAHealthyShareGroup(t *testing.T) {
	t.Parallel()
	q := queue{t, broker(t), "healthy"}
	q.fill(2)
	q.run("group", "seek", q.name, "--share", "--topic", q.name, "--to", "start", "--execute").want(t, 0)
	await(t, "the leader reports the group's backlog", func() bool {
		figures := q.described().Queue
		return figures != nil && figures.Waiting == 2
	})
	r := q.run("doctor", "-t", q.name, "-O", "json")
	if !strings.Contains(r.out, q.name) || strings.Contains(r.out, "the offsets of these groups are not known") {
		t.Errorf("want a report on the topic in which the group's offsets are known, got\n%s%s", r.out, r.err)
	}
}
