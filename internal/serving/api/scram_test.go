package api_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
)

// An acknowledged SCRAM credential must survive a power loss, and a deleted credential must not come back.
func TestSCRAM_OutlivesThePower(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := startLive(t, everybodyMay)
		defer func() { l.stop() }()
		change := func(del, set string, mechanisms ...int8) {
			q := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
			for _, m := range mechanisms {
				if set != "" {
					q.Upsertions = append(q.Upsertions, kmsg.AlterUserSCRAMCredentialsRequestUpsertion{Name: set, Mechanism: m,
						Iterations: 4096, Salt: []byte("salt"), SaltedPassword: []byte("salted")})
				} else {
					q.Deletions = append(q.Deletions, kmsg.AlterUserSCRAMCredentialsRequestDeletion{Name: del, Mechanism: m})
				}
			}
			for _, r := range ask[*kmsg.AlterUserSCRAMCredentialsResponse](l.dial(), q).Results {
				if r.ErrorCode != 0 {
					t.Fatalf("%s: %s", r.User, kafka.ErrorCode(r.ErrorCode))
				}
			}
		}
		change("", "kept", 1, 2)
		change("", "gone", 1)
		change("gone", "", 1)
		l.powerCut()
		var users []string
		all := ask[*kmsg.DescribeUserSCRAMCredentialsResponse](l.dial(), kmsg.NewPtrDescribeUserSCRAMCredentialsRequest())
		for _, u := range all.Results {
			users = append(users, fmt.Sprint(u.User, len(u.CredentialInfos)))
		}
		if got := strings.Join(users, " "); got != "kept2" {
			t.Errorf("after the power cut there are %q", got)
		}
	})
}
