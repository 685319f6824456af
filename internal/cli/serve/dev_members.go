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

// A server started with childFlag exits with status exitRetired if its data directory was decommissioned. dev
// cannot know that beforehand, because only the cluster has the information.
const (
	childFlag   = "child-of-dev"
	exitRetired = 12
)

// devBrokerAt returns the node id and data directory of dev's broker number i, counted from 0, derived from those
// of the first broker.
func devBrokerAt(first *config.Broker, i int) (id int, dir string) {
	id, dir = int(max(first.NodeID, 1))+i, first.DataDir
	if i > 0 {
		dir += "-" + strconv.Itoa(i+1)
	}
	return id, dir
}

// countBrokers returns how many brokers dev starts. Without --brokers, this includes the brokers that an earlier
// run added.
func (a *app) countBrokers(o serverOptions, first *config.Broker) int {
	for n := connect.DevBrokersMax; n > o.brokers; n-- {
		id, dir := devBrokerAt(first, n-1)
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

// isDirOf reports whether `dir` is the data directory of broker `id`, according to its meta.properties.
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

// dropIfRetired removes a broker that exited during startup from the dev cluster, if it exited because it was
// decommissioned and is not the last one. It reports whether it did so.
func (d *devCluster) dropIfRetired(b *devBroker) bool {
	if b.cmd.ProcessState.ExitCode() != exitRetired || len(d.brokers) == 1 {
		return false
	}
	d.brokers = slices.DeleteFunc(d.brokers, func(other *devBroker) bool { return other == b })
	b.PID, d.retired = 0, append(d.retired, b)
	return true
}

// printRetired names the decommissioned brokers that dev left out, and the command that brings each back. `flag` is
// appended so that the command reaches this cluster.
func (d *devCluster) printRetired(flag string) {
	for _, b := range d.retired {
		fmt.Fprintf(d.a.Streams.Out, "\nBroker %d (%s) was decommissioned, so the cluster runs without it.\n"+
			"To bring it back, run this in another terminal, and then start dev again:\n\n  %s%s\n",
			b.ID, b.Listener, shell.Program(d.a.Called(), "cluster decommission", strconv.Itoa(b.ID)).With("--cancel"), flag)
	}
}
