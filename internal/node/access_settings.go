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

// accessSettings returns the authorization settings of a broker's config file in a normalized form, so that
// settings with the same effect compare equal between brokers. The super users are reported as a hash, because a
// user who may read the status may lack permission to read configs.
func accessSettings(file *config.Broker, cluster kafka.ClusterID) map[string]string {
	alwaysEnforces := file.WithSecurityMode(nil).Access.Mode == config.SecurityEnforce
	users := slices.Compact(slices.Sorted(slices.Values(file.Access.SuperUsers)))
	digest := sha256.Sum256(fmt.Appendf(nil, "%s %q", cluster, users))
	return map[string]string{
		"authorizer.class.name":          strconv.FormatBool(alwaysEnforces),
		"allow.everyone.if.no.acl.found": strconv.FormatBool(file.Access.AllowIfNoACL),
		"super.users":                    hex.EncodeToString(digest[:8]),
	}
}
