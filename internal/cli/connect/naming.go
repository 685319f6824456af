package connect

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/suggested"
	"holdfast/internal/platform/shell"
)

// naming is the state with which a command's output names its cluster. Timers print too, so it is used concurrently.
type naming struct {
	cmd *cobra.Command // cmd is the running command, or nil if it has no client flags. It is set before flags.
	// flags lead to the command's cluster. The pointer is nil unless a profile or a variable points to another cluster.
	flags       atomic.Pointer[[]any]
	tellProfile sync.Once
	finding     sync.Mutex // finding guards the search for a command, because cobra sorts commands lazily.
}

// ClusterFlags returns the --profile, -b and -F with which a suggested command reaches the same cluster as the same
// user. It leaves out -X, which may contain a password.
func (a *App) ClusterFlags() []any {
	if flags := a.naming.flags.Load(); flags != nil {
		return *flags
	}
	return clusterFlags(a.Profile, a.Brokers, a.file)
}

func clusterFlags(profile string, brokers []string, file string) (flags []any) {
	if profile != "" {
		flags = append(flags, "--profile", profile)
	}
	if len(brokers) > 0 {
		flags = append(flags, "-b", strings.Join(brokers, ","))
	}
	if file != "" {
		flags = append(flags, "-F", file)
	}
	return flags
}

func shellWords(words []any) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = shell.Word(fmt.Sprint(word))
	}
	return strings.Join(quoted, " ")
}

// checkClusterFlags fails if a flag that names the cluster is empty, as after an unset shell variable, or if a second -F
// replaces the first. The command could otherwise go to the cluster of the current profile.
func (a *App) checkClusterFlags(cmd *cobra.Command) error {
	switch f := cmd.Flags(); {
	case f.Changed("brokers") && len(a.Brokers) == 0:
		return failure.Usagef("-b is empty; give it HOST:PORT, or leave it out")
	case f.Changed("command-config") && a.file == "":
		return failure.Usagef("-F is empty; give it a client file, or leave it out")
	case a.hasTwoFiles:
		return failure.Usagef("give -F only once; put all properties into one file, or add some with -X")
	case f.Changed("profile") && a.Profile == "":
		return failure.Usagef("--profile is empty; give it a name, or leave it out")
	}
	return nil
}

// beginNaming covers the messages that cmd prints before it has read its client configuration.
func (a *App) beginNaming(cmd *cobra.Command) {
	a.naming.cmd = cmd
	if flags := a.ClusterFlags(); len(flags) > 0 && a.PointsElsewhere(a.Brokers...) {
		a.naming.flags.Store(&flags)
	}
}

// nameCluster decides whether suggested commands need flags to reach the cluster of c, which was built from l. It also
// prints the profile that a change goes to.
func (a *App) nameCluster(l configLayers, c ops.ClientConfig) {
	if a.naming.cmd == nil {
		return
	}
	if c.Profile != "" && mayChange(a.naming.cmd) {
		a.naming.tellProfile.Do(func() { a.Talk("using profile %s", c.Target()) })
	}
	if !a.pointsElsewhere(c.Brokers, l.fileName, brokersIn(l.file)) {
		a.naming.flags.Store(nil)
		return
	}
	brokers := c.Brokers
	if c.Profile != "" || slices.Equal(brokers, withoutProtocols(brokersIn(l.file))) {
		brokers = nil
	}
	flags := clusterFlags(cmp.Or(a.Profile, c.Profile), brokers, l.fileName)
	a.naming.flags.Store(&flags)
}

// PointsElsewhere reports whether a profile in use or a variable may lead a command without flags to another cluster than
// that of `brokers`. Without brokers, every profile and variable counts.
func (a *App) PointsElsewhere(brokers ...string) bool { return a.pointsElsewhere(brokers, "", nil) }

// pointsElsewhere also counts a profile or a variable that another one overrides, because the user may have set that
// one for a single command. `inFile` are the brokers in the client file `file`. Any other file is not read, because it
// may be a pipe, and counts as another cluster.
func (a *App) pointsElsewhere(brokers []string, file string, inFile []string) bool {
	var named [][]string
	if name := a.Streams.Getenv("HOLDFAST_COMMAND_CONFIG"); name != "" {
		if name != file {
			return true
		}
		named = append(named, inFile)
	}
	for _, variable := range []string{"HOLDFAST_BROKERS", envName(brokersKey)} {
		if list := a.Streams.Getenv(variable); list != "" {
			named = append(named, strings.Split(list, ","))
		}
	}
	all, _ := a.LoadProfiles() // With a file that cannot be read, a command without flags fails.
	for _, name := range []string{all.Current, a.Streams.Getenv("HOLDFAST_PROFILE")} {
		p := all.Profiles[name]
		named = append(named, p.Brokers, brokersIn(p.Options))
	}
	return slices.ContainsFunc(named, func(cluster []string) bool {
		return len(cluster) > 0 && (len(brokers) == 0 || a.anyOutside(cluster, brokers))
	})
}

// NamingMessages returns a writer for stderr that adds ClusterFlags to suggested commands, whenever a profile or a
// variable points to another cluster. Brokers word many of these commands, and cannot know the flags.
func (a *App) NamingMessages(w io.Writer) io.Writer {
	return &command.Editing{To: w, Edit: a.withClusterFlags}
}

// NamingResults is like NamingMessages, for stdout. It leaves JSON and YAML unchanged.
func (a *App) NamingResults(w io.Writer) io.Writer {
	return &command.Editing{To: w, Edit: func(text string) string {
		if !a.IsText() {
			return text
		}
		return a.withClusterFlags(text)
	}}
}

func (a *App) withClusterFlags(text string) string {
	flags := a.naming.flags.Load()
	if flags == nil {
		return text
	}
	return suggested.AddFlags(text, []string{"holdfast", shell.Word(a.Called())}, shellWords(*flags), a.lacksCluster)
}

// lacksCluster reports whether `words` are a client command that names no cluster. The bare name of a command that needs
// arguments, such as `holdfast consume`, is only a mention, and may be about any cluster.
func (a *App) lacksCluster(words []string) bool {
	a.naming.finding.Lock()
	defer a.naming.finding.Unlock()
	cmd, rest := a.naming.cmd.Root(), words
	for len(rest) > 0 { // Cobra's Find would write to the flags of the running command.
		i := slices.IndexFunc(cmd.Commands(), func(c *cobra.Command) bool { return c.Name() == rest[0] })
		if i < 0 {
			break
		}
		cmd, rest = cmd.Commands()[i], rest[1:]
	}
	if cmd.Flags().Lookup("profile") == nil || len(rest) == 0 && cmd.ValidateArgs(nil) != nil {
		return false
	}
	return !suggested.IsComplete(rest)
}

// readOnly lists the client commands that change nothing in their cluster, apart from those named list, describe, get,
// status or check. A command that is missing here only prints a line too many.
var readOnly = []string{"acl report", "api", "archive cat", "archive verify", "cluster can-stop", "cluster connections",
	"cluster health", "cluster info", "cluster moves", "console", "doctor", "doctor connect", "mirror losses", "mirror offsets",
	"mirror verify", "topic account", "upgrade-check"}

// mayChange reports whether cmd can change its cluster.
func mayChange(cmd *cobra.Command) bool {
	switch f := cmd.Flags(); cmd.Name() {
	case "list", "describe", "get", "status", "check":
		return false
	case "consume":
		return f.Changed("group") || f.Changed("share-group")
	case "controllers":
		return f.Changed("set")
	}
	return !slices.Contains(readOnly, strings.TrimPrefix(cmd.CommandPath(), cmd.Root().Name()+" "))
}
