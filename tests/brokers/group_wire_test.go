package brokers_test

import (
	"fmt"

	"holdfast/internal/protocol/kafka"
)

// wantMembers waits until a group has so many members.
func (r *rig) wantMembers(group string, n int) {
	r.t.Helper()
	l := r.line()
	defer l.close()
	r.until(fmt.Sprintf("group %s has %d members", group, n), func() error {
		if d := l.describe(group); d.ErrorCode != 0 || len(d.Members) != n {
			return fmt.Errorf("%s, %d members, %v", d.State, len(d.Members), kafka.ErrorCode(d.ErrorCode))
		}
		return nil
	})
}
