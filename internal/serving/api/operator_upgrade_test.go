package api_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// An operator may validate a feature upgrade and accept losses, but may neither finalize an upgrade nor force an
// election, because those cannot be undone.
func TestOperator_ChecksAnUpgradeAndAcceptsLosses(t *testing.T) {
	bubble(t, func(t *testing.T) {
		cluster := startCluster(t)
		operator := cluster.client()
		operator.operate(cluster.secret)
		refused := int16(kafka.ErrClusterAuthorizationFailed)
		for _, check := range []bool{true, false} {
			q := kmsg.NewPtrUpdateFeaturesRequest()
			q.Version, q.ValidateOnly = 1, check
			if p := ask[*kmsg.UpdateFeaturesResponse](operator, q); (p.ErrorCode == refused) == check {
				t.Errorf("only a check %v: %v", check, kafka.ErrorCode(p.ErrorCode))
			}
		}
		for kind, may := range map[int8]bool{wire.ElectionAccept: true, 1: false} {
			q := kmsg.NewPtrElectLeadersRequest()
			q.Version, q.ElectionType = 2, kind
			if p := ask[*kmsg.ElectLeadersResponse](operator, q); (p.ErrorCode == refused) == may {
				t.Errorf("election of type %d: %v", kind, kafka.ErrorCode(p.ErrorCode))
			}
		}
	})
}
