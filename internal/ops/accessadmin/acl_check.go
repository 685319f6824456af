package accessadmin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
)

// CheckACLs refuses the first ACL that could match no request. Brokers refuse only that ACL, and create the others.
func CheckACLs(rules []access.Rule) error {
	for _, r := range rules {
		if why := r.WhyUnmatchable(); why != "" {
			return failure.WithFix(fmt.Errorf("the ACL %q could match no request: %s", r.String(), why), "No ACL was created.")
		}
	}
	return nil
}

// UnknownInACLs returns a note on the users and one on the topics that the ACLs name and the cluster does not know. Such
// ACLs are valid, but their names may be mistyped. Whatever cannot be looked up gets no note.
func UnknownInACLs(ctx context.Context, cl *kgo.Client, rules []access.Rule) (notes []string) {
	var users, topics []string
	for _, r := range rules {
		name, isUser := strings.CutPrefix(string(r.Principal), "User:")
		if isUser && name != access.Wildcard && r.Principal != kafka.Anonymous {
			users = append(users, name)
		}
		isTopic := r.Resource == access.Topic && !strings.HasPrefix(r.Name, access.SubjectPrefix)
		if isTopic && r.Pattern == access.Literal && r.Name != access.Wildcard {
			topics = append(topics, r.Name)
		}
	}
	adm := kadm.NewClient(cl)
	users = slices.Compact(slices.Sorted(slices.Values(users)))
	topics = slices.Compact(slices.Sorted(slices.Values(topics)))
	if len(users) > 0 {
		found, _ := adm.DescribeUserSCRAMs(ctx, users...)
		users = slices.DeleteFunc(users, func(name string) bool { return !errors.Is(found[name].Err, kerr.ResourceNotFound) })
	}
	if len(topics) > 0 {
		found, _ := adm.ListTopicsWithInternal(ctx, topics...)
		topics = slices.DeleteFunc(topics, func(name string) bool { return !errors.Is(found[name].Err, kerr.UnknownTopicOrPartition) })
	}
	if len(users) > 0 {
		notes = append(notes, "unknown user: "+display.Clean(display.SomeNames(users))+" (only users with a password are known)")
	}
	if len(topics) > 0 {
		notes = append(notes, "unknown topic: "+display.Clean(display.SomeNames(topics)))
	}
	return notes
}
