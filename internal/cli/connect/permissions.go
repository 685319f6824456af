package connect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/shell"
)

// requirement is the set of ACL operations that a command needs on one type of resource.
type requirement struct {
	resource   string // resource is the resource type, spelled like its flag in `acl create`.
	operations string // operations is spelled like the value of --allow in `acl create`.
	namedBy    string // namedBy lists the flags that may name the resources, or is byArguments or unnamed.
}

const (
	byArguments = ""
	unnamed     = "nothing on the command line"
)

// commandRequirements lists the ACL permissions of the commands that receive only an error code when they are
// denied. Many Kafka responses have no field for a message, and the client library drops the messages of others.
var commandRequirements = map[string][]requirement{
	"produce":              {{"topic", "write", byArguments}},
	"consume":              {{"topic", "read", byArguments}, {"group", "read", "group share-group"}},
	"topic produce":        {{"topic", "write", byArguments}},
	"topic consume":        {{"topic", "read", byArguments}, {"group", "read", "group share-group"}},
	"topic list":           {{"topic", "describe,describe-configs", byArguments}},
	"topic describe":       {{"topic", "describe,describe-configs", byArguments}},
	"topic account":        {{"topic", "describe", byArguments}},
	"topic alter":          {{"topic", "alter,alter-configs", byArguments}},
	"topic add-partitions": {{"topic", "alter,describe-configs", byArguments}},
	"topic apply":          {{"topic", "create,alter,alter-configs", unnamed}},
	"topic compact":        {{"topic", "delete,describe-configs", byArguments}},
	"topic delete":         {{"topic", "delete,describe-configs", byArguments}},
	"topic erase":          {{"topic", "delete,describe-configs,read,write", byArguments}},
	"topic trim":           {{"topic", "delete,describe-configs", byArguments}, {"cluster", "alter", unnamed}},
	"topic move":           {{"cluster", "alter", unnamed}, {"topic", "describe", byArguments}},
	"topic elect":          {{"cluster", "alter", unnamed}, {"topic", "describe", byArguments}},
	"group describe":       {{"group", "describe", byArguments}, {"topic", "describe", unnamed}},
	"group delete":         {{"group", "delete", byArguments}, {"topic", "describe", unnamed}},
	"group seek":           {{"group", "read", byArguments}, {"topic", "read", "topic"}},
	"group resend":         {{"group", "describe-configs", byArguments}, {"topic", "read,write,create", unnamed}},
	"group accept":         {{"group", "read", byArguments}, {"topic", "read", "topic"}},
	"group offset-delete":  {{"group", "delete", byArguments}, {"topic", "read", "topic"}},
	"cluster config get":   {{"cluster", "describe-configs", unnamed}},
	"cluster decommission": {{"cluster", "alter,alter-configs", unnamed}},
	"acl list":             {{"cluster", "describe", unnamed}},
	"user list":            {{"cluster", "describe", unnamed}},
	"user export":          {{"cluster", "describe,describe-configs", unnamed}},
	"user usage":           {{"cluster", "describe", unnamed}},
	"user create":          {{"cluster", "alter", unnamed}},
	"user alter":           {{"cluster", "alter", unnamed}},
	"user delete":          {{"cluster", "alter", unnamed}},
	"quota list":           {{"cluster", "describe-configs", unnamed}},
}

var deniedErrors = map[string]*kerr.Error{"topic": kerr.TopicAuthorizationFailed, "group": kerr.GroupAuthorizationFailed,
	"cluster": kerr.ClusterAuthorizationFailed}

// Needs explains which ACL permissions the running command requires. The zero value gives no advice.
type Needs struct {
	cmd  *cobra.Command
	user func() string // user returns the user's name, or "" if it is unknown.
	// suggestTopic returns a suggestion for a mistyped topic among the names, or "".
	suggestTopic func(context.Context, []string) string
}

// requirements returns the running command's path below the root, and what the command needs.
func (n Needs) requirements() (path string, _ []requirement) {
	if n.cmd == nil {
		return "", nil
	}
	path = strings.TrimPrefix(n.cmd.CommandPath(), n.cmd.Root().Name()+" ")
	if isCheck, _ := n.cmd.Flags().GetBool("check"); isCheck && path == "topic apply" {
		return path + " --check", []requirement{{"topic", "describe,describe-configs", unnamed}}
	}
	return path, commandRequirements[path]
}

// nearestTopic suggests a topic in the place of one on the command line, if err is about an unknown topic.
func (n Needs) nearestTopic(err error) string {
	_, all := n.requirements()
	i := slices.IndexFunc(all, func(x requirement) bool { return x.resource == "topic" })
	if i < 0 || !errors.Is(err, kerr.UnknownTopicOrPartition) || len(all[i].names(n.cmd)) == 0 {
		return ""
	}
	return n.suggestTopic(n.cmd.Context(), all[i].names(n.cmd))
}

// Advice returns the resource and the ACL permissions that the command needs, if `text` contains a bare
// authorization error. Otherwise it returns "".
func (n Needs) Advice(text string) string {
	path, all := n.requirements()
	for _, x := range all {
		if x.isDeniedIn(text) {
			return x.advice(path, n.user(), x.names(n.cmd))
		}
	}
	return ""
}

// isDeniedIn reports whether `text` contains the authorization error for this requirement. For writes, a cluster
// authorization error also counts: a user who may write to no topic is denied a producer id with that error.
func (x requirement) isDeniedIn(text string) bool {
	return strings.Contains(text, deniedErrors[x.resource].Error()) ||
		x.operations == "write" && strings.Contains(text, kerr.ClusterAuthorizationFailed.Error())
}

// Explain adds advice on the missing ACL permissions to an authorization error, and the nearest name to the error of an
// unknown topic. It leaves other errors as they are.
func (n Needs) Explain(err error) error {
	if ran, ok := errors.AsType[*command.RunError](err); ok {
		return &command.RunError{Err: n.Explain(ran.Err)}
	}
	if err == nil {
		return nil
	}
	advice := n.Advice(err.Error())
	if near := n.nearestTopic(err); near != "" {
		advice, err = near, Explain(nil, err)
	}
	if advice == "" {
		return err
	}
	if f, ok := errors.AsType[*failure.Failure](err); ok {
		return &failure.Failure{Code: f.Code, Err: err, Fix: strings.TrimSuffix(advice+"\n"+f.Fix, "\n"), Silent: f.Silent}
	}
	return failure.WithFix(err, "%s", advice)
}

// ExplainTestTopic returns the error for a test topic that the cluster has refused to create. If an ACL is missing, it
// suggests one with all `operations` of the test on `pattern`, because the next run may choose another name.
func (a *App) ExplainTestTopic(refusal kadm.CreateTopicResponse, operations, pattern string) error {
	fix := "-p, -r and --set change what is asked for."
	if errors.Is(refusal.Err, kerr.TopicAuthorizationFailed) {
		fix = fmt.Sprintf("An administrator allows the whole test with `%s`.",
			shell.Holdfast("acl create", cmp.Or(a.AdminLogin().User, "USER")).With("--allow", operations, "--topic", pattern))
	}
	return failure.WithFix(fmt.Errorf("create topic %s: %s", refusal.Topic, display.Detailed(refusal.Err, refusal.ErrMessage)),
		"%s --existing-topic takes a topic that was created for you.", fix)
}

// names returns the names of the resources from the command line, or nil if it names none or uses patterns.
func (x requirement) names(cmd *cobra.Command) (list []string) {
	flags := cmd.Flags()
	switch x.namedBy {
	case unnamed:
	case byArguments:
		list = flags.Args()
	default:
		for flag := range strings.FieldsSeq(x.namedBy) {
			if one, err := flags.GetString(flag); err == nil && one != "" {
				return []string{one}
			}
		}
		list, _ = flags.GetStringSlice(x.namedBy) // The list is empty if the flag was not given.
	}
	// `regex` is false for commands that have no --regex flag.
	if regex, _ := flags.GetBool("regex"); regex || slices.ContainsFunc(list, command.IsPattern) {
		return nil
	}
	return list
}

// namesShown is the most resource names that a suggested `acl create` command lists.
const namesShown = 5

func (x requirement) advice(path, user string, names []string) string {
	allow := shell.Holdfast("acl create", cmp.Or(user, "USER")).With("--allow", x.operations)
	var on string
	switch {
	case x.resource == "cluster":
		on, allow = "the cluster", allow.With("--cluster")
	case len(names) == 0 || len(names) > namesShown:
		on, allow = "each "+x.resource+" that it is about", allow.With("--"+x.resource, "NAME")
	default:
		on = x.resource + " " + display.Clean(strings.Join(names, ", "))
		for _, name := range names {
			allow = allow.With("--"+x.resource, name)
		}
	}
	permissions := strings.NewReplacer(",", " and ", "-", "_").Replace(strings.ToUpper(x.operations))
	text := fmt.Sprintf("`%s` needs %s on %s. An administrator allows that with\n`%s`.\n", path, permissions, on, allow) +
		"A deny ACL takes precedence over that; `holdfast acl list` shows the ACLs."
	if user == "" {
		text += " To log in as a user, add -F FILE or --profile NAME."
	}
	return text
}
