package serve

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"

	"holdfast/internal/cli/connect"
	"holdfast/internal/config"
	"holdfast/internal/platform/shell"
)

// With childFlag, a server whose directory was decommissioned ends with exitRetired. Only the cluster knows that of it.
const (
	childFlag   = "child-of-dev"
	exitRetired = 12
)

// besideFirst is the id and the directory of the i-th broker beside the first one.
func besideFirst(first *config.Broker, i int) (id int, dir string) {
	id, dir = int(max(first.NodeID, 1))+i, first.DataDir
	if i > 0 {
		dir += "-" + strconv.Itoa(i+1)
	}
	return id, dir
}

// countBrokers is how many brokers dev starts: without --brokers, also those that an earlier run has added.
func (a *app) countBrokers(o serverOptions, first *config.Broker) int {
	for n := connect.DevBrokersMax; n > o.brokers; n-- {
		id, dir := besideFirst(first, n-1)
		if !a.isDirOf(dir, id) {
			continue
		}
		if !o.counted {
			return n
		}
		a.Talk("warning: broker %d has data in %s, and is not started; --brokers %d starts it too", id, dir, n)
		break
	}
	return o.brokers
}

// isDirOf tells the directory of a broker from one that only has such a name.
func (a *app) isDirOf(dir string, id int) bool {
	text, err := a.Streams.ReadInput(filepath.Join(dir, "meta.properties"), config.PropertiesMax)
	if err != nil {
		return false
	}
	stored, err := config.ParseProperties(text)
	return err == nil && slices.ContainsFunc(stored, func(s config.Setting) bool {
		return s.Key == "node.id" && s.Value == strconv.Itoa(id)
	})
}

// goOnWithout leaves out a broker that has ended during its start, if that is because it was decommissioned.
func (d *devCluster) goOnWithout(b *devBroker) bool {
	if b.cmd.ProcessState.ExitCode() != exitRetired || len(d.brokers) == 1 {
		return false
	}
	d.brokers = slices.DeleteFunc(d.brokers, func(other *devBroker) bool { return other == b })
	b.PID, d.retired = 0, append(d.retired, b)
	return true
}

// tellRetired says who is left out, and how it comes back. With flag a command reaches the cluster.
func (d *devCluster) tellRetired(flag string) {
	for _, b := range d.retired {
		fmt.Fprintf(d.a.Streams.Out, "\nBroker %d (%s) was decommissioned, so the cluster runs without it.\n"+
			"To bring it back, run this in another terminal, and then start dev again:\n\n  %s%s\n",
			b.ID, b.Listener, shell.Program(d.a.Called(), "cluster decommission", strconv.Itoa(b.ID)).With("--cancel"), flag)
	}
}
