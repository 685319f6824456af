package node

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"

	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// accessSettings is what a broker's file says on access, in a form that is the same where the effect is.
// The super users are a digest, because whoever may read a status need not have the right to read settings.
func accessSettings(file *config.Broker, cluster kafka.ClusterID) map[string]string {
	alwaysEnforces := file.WithSecurityMode(nil).Access.Mode == config.SecurityEnforce
	users := slices.Compact(slices.Sorted(slices.Values(file.Access.SuperUsers)))
	digest := sha256.Sum256(fmt.Appendf(nil, "%s %q", cluster, users))
	return map[string]string{
		"authorizer.class.name":          strconv.FormatBool(alwaysEnforces),
		"allow.everyone.if.no.acl.found": strconv.FormatBool(file.Access.OpenUnruled),
		"super.users":                    hex.EncodeToString(digest[:8]),
	}
}
