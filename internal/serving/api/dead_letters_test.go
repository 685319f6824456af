package api_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// Changing a group's dead letter topic requires Alter on the cluster. Otherwise anyone who may alter the group
// could have its records copied to a topic that they can read.
func TestDeadLetterTopic_NeedsAlterOnTheCluster(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := startRuled(t)
		defer l.stop()
		boss, ann := l.as("boss"), l.as("ann")
		boss.setSecurity("enforce")
		grant(boss, "User:ann", "*", []aclGrant{onGroup(mayAlterConfigs, "g")})
		change := func(op kmsg.IncrementalAlterConfigOp, key string, value *string) kafka.ErrorCode {
			q := incremental(groupResource, "g", op, key, value)
			return kafka.ErrorCode(ask[*kmsg.IncrementalAlterConfigsResponse](ann, q).Resources[0].ErrorCode)
		}
		replace := func(key, value string) kafka.ErrorCode {
			q := alterAll(false, alter(groupResource, "g", &key, &value))
			return kafka.ErrorCode(ask[*kmsg.AlterConfigsResponse](ann, q).Resources[0].ErrorCode)
		}
		tryAll := func(want kafka.ErrorCode) {
			wantCode(t, "set", change(kmsg.IncrementalAlterConfigOpSet, config.DeadLetterTopicKey, text("dlq.mine")), want)
			wantCode(t, "remove", change(kmsg.IncrementalAlterConfigOpDelete, config.DeadLetterTopicKey, nil), want)
			wantCode(t, "replace", replace(config.DeadLetterTopicKey, ""), want)
			wantCode(t, "another setting", replace(config.ShareLockKey, "20000"), kafka.ErrNone)
		}
		tryAll(kafka.ErrClusterAuthorizationFailed)
		grant(boss, "User:ann", "*", []aclGrant{onCluster(mayAlter)})
		tryAll(kafka.ErrNone)
	})
}
