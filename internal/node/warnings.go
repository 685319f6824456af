package node

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/config"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/admin"
	"holdfast/internal/storage/datadir"
)

// warnings are checks that hold and have something to say: the broker serves, and its
// operator should do something.
func (n *Node) warnings() (list []admin.Check) {
	say := func(name, reason string, damage bool) {
		if reason != "" {
			list = append(list, admin.Check{Name: name, OK: true, Reason: reason, Damage: damage})
		}
	}
	take := func(c healthcheck.Check) {
		if c.Reason != "" {
			c.OK = true
			list = append(list, c)
		}
	}
	image := n.quorum.Image()
	var taken []kafka.TopicIDPartition
	for id, err := range n.failedLogs() {
		if _, is := errors.AsType[*datadir.NameTakenError](err); is {
			taken = append(taken, id)
		}
	}
	take(healthcheck.BadNames(image, taken))
	take(n.deletedDamage(image))
	if err := n.probe.Reading().Err; err != nil && !n.dir.Full() && n.dir.Err() == nil {
		take(healthcheck.FailedProbe(err))
	}
	say("open files", n.tooManyLogs(), true)
	for _, w := range n.broker.Settings().Unsafe() {
		c := healthcheck.Check{Name: "unsafe setting", Reason: w.String()}
		if strings.HasPrefix(w.Key, "log.dir") {
			c.Cause = healthcheck.TemporaryDirectory
		}
		take(c)
	}
	if !(healthcheck.Broker{Checks: list}).Has(healthcheck.TemporaryDirectory) {
		take(healthcheck.Check{Name: "file system", Reason: n.o.Ephemeral, Cause: healthcheck.TemporaryDirectory})
	}
	for _, reason := range n.throttledReplicas() {
		say("replication throttle", reason, false)
	}
	expired, aged := n.oldCertificates()
	for _, reason := range expired {
		say("certificate", reason, true)
	}
	for _, reason := range aged {
		say("certificate", reason, false)
	}
	for _, reason := range n.openListeners() {
		say("open listener", reason, false)
	}
	for _, reason := range append(ineffectiveACLs(image, n.broker.Settings().Access.Mode), unreadGroups(image, n.o.Config)...) {
		say("access rules", reason, false)
	}
	say("listeners", missingListeners(image, n.dir.Identity().NodeID), false)
	producers := n.broker.ProducerMemory()
	say("producer memory", n.producerMemoryWarning(producers), producers.IsFull())
	say("compaction", n.lateCompaction(), false)
	say("clock", n.time.Warning(), false)
	say("last run", n.runs.warning(), false)
	for _, c := range slices.Concat(n.unreadChecks(), n.missedChecks(), shareGroupChecks(n.dispatcher.Problems())) {
		take(c)
	}
	say("audit log", n.auditWarning(), false)
	uneven := n.life.Balance.Imbalance()
	take(healthcheck.LeaderImbalance(uneven.LedByOthers, uneven.Preferred, uneven.Topic, uneven.For, n.broker.Settings().BalanceLeaders))
	take(healthcheck.MinISRHeadroom(image))
	take(healthcheck.BoundedMinISR(n.broker.Settings(), image))
	for _, c := range healthcheck.Policy(n.broker.Settings(), image, n.broker.Doubted.All()) {
		take(c)
	}
	return list
}

// unexplained are the logs that do not open for a reason that has no check of its own.
func (n *Node) unexplained() map[kafka.TopicIDPartition]error {
	failed := n.failedLogs()
	maps.DeleteFunc(failed, func(_ kafka.TopicIDPartition, err error) bool {
		_, taken := errors.AsType[*datadir.NameTakenError](err)
		return taken || errors.Is(err, datadir.ErrTooManyLogs)
	})
	return failed
}

// tooManyLogs says that partitions stay closed so that clients can get in.
func (n *Node) tooManyLogs() string {
	closed := 0
	for _, err := range n.failedLogs() {
		if errors.Is(err, datadir.ErrTooManyLogs) {
			closed++
		}
	}
	if closed == 0 {
		return ""
	}
	files := vfs.OpenFiles(n.o.Env.FS)
	return fmt.Sprintf("%d partitions are closed on this broker, without any loss: it keeps only %d open, to leave files for "+
		"clients, because %s. Deleting topics with --now, or purging deleted ones, helps too",
		closed, n.dir.Logs(), config.RaiseOpenFiles(files))
}

// sayOpenFiles tells at a start what the limit of open files allows.
func (n *Node) sayOpenFiles() {
	files := vfs.OpenFiles(n.o.Env.FS)
	if files == 0 {
		return
	}
	n.o.Log.Info("limit of open files", "files", files, "partitions", config.LogsMax(files), "connections", config.ConnectionsMax(files, n.dir.Logs()))
	if reason := n.tooManyLogs(); reason != "" {
		n.o.Log.Error(reason)
	}
}
