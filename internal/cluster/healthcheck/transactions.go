package healthcheck

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/config"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

// These notices tell the operator how a loss of records, in a data partition or in __transaction_state, affects
// transactions.
const (
	PartitionLossNotice = "Transactions: one that wrote to a lost part may be incomplete, although it was committed. One whose end\n" +
		"is lost is in doubt, and holds readers back: `holdfast txn list` shows it, and `holdfast txn resolve` ends it.\n" +
		"One that is still open can commit without corrupt records that were given up, and its producer hears success: to prevent\n" +
		"that, `holdfast txn abort` it first."
	CoordinatorLossNotice = "Transactions: decisions to commit or abort may be lost with __transaction_state. What was unfinished is in\n" +
		"doubt, and holds readers back: `holdfast txn list` shows it, and `holdfast txn resolve` ends it. Producers must restart.\n" +
		"Brokers need some seconds to find these transactions: until then an empty list, and health, prove nothing about them."
)

// OffsetsLossNotice tells the operator the consequences of losing records in __consumer_offsets. A coordinator
// cannot distinguish a group whose offsets were lost from a new group.
const OffsetsLossNotice = "Groups: committed offsets may be lost with __consumer_offsets. A group without one begins " +
	"where auto.offset.reset\n" +
	"says, and with latest skips records. Before consumers start, check `holdfast group describe`, and use `holdfast group seek`."

// SchemasLossNotice tells the operator the consequences of losing records in __schemas.
const SchemasLossNotice = "Schemas: versions, settings and schemas may be lost with __schemas, and a record without its " +
	"schema cannot be\n" +
	"decoded. `holdfast schema check TOPIC` names the ids that are missing. Registering such a schema again brings its\n" +
	"id back; one that was imported needs the import again."

// These notices warn that consumers may skip records after a data loss or a topic deletion. Brokers cannot prevent
// that, because a Fetch request names no group, and an outdated position looks like a seek.
const (
	PositionsAfterLoss = "Consumers: new records may get the offsets of lost ones. A consumer that runs through the loss and validates\n" +
		"no leader epochs may skip them unnoticed, above all if it has committed nothing. Restart such consumers."
	PositionsAfterDeletion = "Stop the consumers of a deleted topic before its name is used again: one that keeps its position may skip\n" +
		"the new topic's first records unnoticed."
)

// Transactions holds one broker's view of transactions, both as transaction coordinator and as partition leader.
type Transactions struct {
	// Unloaded lists the __transaction_state partitions that this broker leads but has not loaded. Their
	// transactional ids cannot be served.
	Unloaded []kafka.PartitionIndex `json:"unloaded_coordinators"`
	// Unwritable lists the loaded __transaction_state partitions that refuse writes.
	Unwritable []kafka.PartitionIndex `json:"unwritable_coordinators"`
	// Full lists the __transaction_state partitions whose coordinator has no room for new transactional ids.
	Full []kafka.PartitionIndex `json:"full_coordinators"`
	// Fill is the fraction of its capacity for transactional ids that the fullest coordinator uses.
	Fill float64 `json:"id_room_used"`
	// IDs counts the transactional ids, including idle ones.
	IDs int `json:"ids"`
	// Unfinished lists the transactions that this broker coordinates and that are ongoing or being completed.
	Unfinished []Transaction `json:"unfinished"`
	// Open lists the transactions that have no commit or abort marker yet in the partitions that this broker leads.
	Open []OpenTransaction `json:"open_in_partitions"`
	// Pending lists the offset commits of open transactions in the groups that this broker coordinates.
	Pending []PendingOffset `json:"pending_offsets"`
	// Held lists the partitions whose last stable offset cannot advance past corrupt records.
	Held []kafka.TopicPartition `json:"held_by_corruption"`
	// Conflicts lists the transactional ids that two producers have recently used at the same time.
	Conflicts []ProducerConflict `json:"conflicts,omitempty"`
	// MaxTimeoutMs is the value of transaction.max.timeout.ms.
	MaxTimeoutMs int64 `json:"max_timeout_ms"`
}

// Transaction is the coordinator's view of a transaction that is ongoing or being completed.
type Transaction struct {
	ID       string              `json:"transactional_id"`
	Producer kafka.ProducerID    `json:"producer_id"`
	Epoch    kafka.ProducerEpoch `json:"producer_epoch"`
	Version  int8                `json:"version"`
	// Number distinguishes the transaction from others with the same producer epoch.
	Number  int64  `json:"number,omitempty"`
	State   string `json:"state"` // State is Kafka's name for the transaction's state.
	AgeMs   int64  `json:"age_ms"`
	InDoubt bool   `json:"in_doubt,omitempty"`
	// TimeoutMs is the timeout that the producer has chosen. It is 0 once the transaction is decided.
	TimeoutMs int64 `json:"timeout_ms,omitempty"`
	// PartitionCount is the number of partitions that the coordinator lists for the transaction.
	PartitionCount int `json:"partition_count,omitempty"`
	// Truncated lists the partitions that have lost records since they were added to the transaction, which can
	// therefore only abort.
	Truncated []kafka.TopicPartition `json:"cut_partitions,omitempty"`
	// Outstanding lists the transaction markers that have not been written yet. EndingMs is how long the oldest of
	// them has been pending.
	Outstanding []Marker `json:"outstanding_markers,omitempty"`
	EndingMs    int64    `json:"ending_ms,omitempty"`
}

// PendingOffset is an offset commit that takes effect for a group only if its transaction commits.
type PendingOffset struct {
	Group     string               `json:"group"`
	Topic     string               `json:"topic"`
	Partition kafka.PartitionIndex `json:"partition"`
	Offset    kafka.Offset         `json:"offset"`
	Producer  kafka.ProducerID     `json:"producer_id"`
	AgeMs     int64                `json:"age_ms"`
}

// Marker identifies a partition in which a transaction's commit or abort marker has yet to be written.
type Marker struct {
	Topic     string               `json:"topic"`
	Partition kafka.PartitionIndex `json:"partition"`
	Why       string               `json:"why,omitempty"` // Why explains why the marker has not been written.
}

// WhyNoMarker explains the error code of the last attempt to write a transaction marker. It returns "" if there has
// been no error.
func WhyNoMarker(code kafka.ErrorCode) string {
	switch code {
	case kafka.ErrNone:
		return ""
	case kafka.ErrNotEnoughReplicas, kafka.ErrNotEnoughReplicasAfterAppend:
		return "too few replicas are in sync, or the disk is full"
	case kafka.ErrLeaderNotAvailable, kafka.ErrNotLeaderOrFollower, kafka.ErrBrokerNotAvailable:
		return "the partition has no leader that answers"
	case kafka.ErrRequestTimedOut:
		return "it waits for a broker"
	case kafka.ErrConcurrentTransactions:
		return "it waits for a replica, or for an earlier transaction of the producer that is in doubt"
	}
	return code.Error()
}

// OpenTransaction is a partition leader's view of a transaction that has no commit or abort marker in the partition
// yet.
type OpenTransaction struct {
	Topic     string               `json:"topic"`
	Partition kafka.PartitionIndex `json:"partition"`
	// ID is empty if the leader does not know the transactional id.
	ID       string              `json:"transactional_id,omitempty"`
	Producer kafka.ProducerID    `json:"producer_id"`
	Epoch    kafka.ProducerEpoch `json:"producer_epoch"`
	First    kafka.Offset        `json:"first_offset"`
	// AgeMs is a lower bound, because a restarted replica may not know when the transaction began.
	AgeMs int64 `json:"age_ms"`
	// Doubt explains why the transaction is in doubt, meaning that its outcome may have been lost. It is empty
	// otherwise.
	Doubt string `json:"doubt,omitempty"`
	Weak  bool   `json:"weak,omitempty"` // Weak is true if the topic has durability=page-cache.
	// Number and Version are the coordinator's values for the transaction. They are 0 unless the transaction has
	// written to the partition since the last leader change.
	Number  int64 `json:"number,omitempty"`
	Version int8  `json:"version,omitempty"`
	// Vouched is true if a coordinator has confirmed that it will end the transaction, or the leader is about to
	// ask for that confirmation.
	Vouched bool `json:"vouched,omitempty"`
}

const (
	// longTxnAge is the least age of a long transaction. A short timeout ends the transaction of a killed producer
	// before that, even if it starts again at a change of coordinator.
	longTxnAge = 5 * time.Minute
	// MarkerDelayLimit is how long writing a transaction's markers may take before the transaction counts as stuck.
	// It allows for a leader election, which takes a few seconds.
	MarkerDelayLimit = 30 * time.Second
	// timeoutSlack is how long a transaction that no coordinator has confirmed may exceed
	// transaction.max.timeout.ms before it counts as stuck.
	timeoutSlack = time.Minute
	// MaxReportedTxns is the maximum number of transactions with each kind of problem that are collected for
	// Transactions.Checks.
	MaxReportedTxns = 1000
)

// IsStuck reports whether the transaction's outcome is decided, but its markers have been pending for longer than
// MarkerDelayLimit.
func (t *Transaction) IsStuck() bool {
	return !t.InDoubt && t.EndingMs > MarkerDelayLimit.Milliseconds()
}

// IsLongTransaction reports whether an undecided transaction has used most of its own timeout. A younger one proves
// nothing, because Flink keeps a transaction open from one checkpoint to the next.
func IsLongTransaction(age, timeout time.Duration) bool {
	return age >= max(longTxnAge, timeout/5*4)
}

func (t *Transaction) isLong() bool {
	return !t.InDoubt && t.TimeoutMs > 0 &&
		IsLongTransaction(time.Duration(t.AgeMs)*time.Millisecond, time.Duration(t.TimeoutMs)*time.Millisecond)
}

// IsOverdue reports whether an open transaction is older than any transaction timeout allows. A transaction that a
// coordinator has confirmed is never overdue, because the coordinator may have restarted its timeout any number of
// times.
func (t *Transactions) IsOverdue(o *OpenTransaction) bool {
	return o.Doubt == "" && !o.Vouched && o.AgeMs > t.MaxTimeoutMs+timeoutSlack.Milliseconds()
}

// TxnFilter selects the open transactions that Transactions.Checks reports: those in doubt or overdue, up to
// MaxReportedTxns of each kind.
type TxnFilter struct{ inDoubt, overdue int }

// Keeps reports whether the open transaction `o` should be added to t.Open, and counts it toward the limit of its
// kind.
func (s *TxnFilter) Keeps(t *Transactions, o *OpenTransaction) bool {
	var count *int
	switch {
	case o.Doubt != "":
		count = &s.inDoubt
	case t.IsOverdue(o):
		count = &s.overdue
	default:
		return false
	}
	*count++
	return *count <= MaxReportedTxns
}

// TransactionCounts summarizes the transactions that need, or may need, an operator's attention.
type TransactionCounts struct {
	// InDoubt and Stuck count a transaction once at its coordinator, and once more for each partition that reports
	// it.
	InDoubt, Stuck int
	// Long counts the transactions for which IsLongTransaction is true, at their coordinator.
	Long int
	// OldestMs is the age of the oldest transaction that is open in any partition.
	OldestMs int64
}

// Counts returns the numbers of in-doubt, stuck and long transactions, and the age of the oldest open one.
func (t *Transactions) Counts() (c TransactionCounts) {
	for i := range t.Unfinished {
		switch x := &t.Unfinished[i]; {
		case x.InDoubt:
			c.InDoubt++
		case x.IsStuck():
			c.Stuck++
		case x.isLong():
			c.Long++
		}
	}
	for i := range t.Open {
		o := &t.Open[i]
		c.OldestMs = max(c.OldestMs, o.AgeMs)
		switch {
		case o.Doubt != "":
			c.InDoubt++
		case t.IsOverdue(o):
			c.Stuck++
		}
	}
	return c
}

// Checks returns the health checks that found a problem or warning about transactions. Each kind of problem is one
// message, which names the oldest affected transaction.
func (t *Transactions) Checks() []finding.Finding {
	return slices.Concat(t.stateTopicChecks(), t.coordinatorChecks(), t.partitionChecks(), t.conflictChecks())
}

// idFillWarning is the used fraction of a coordinator's capacity for transactional ids at which the health check
// warns. An application that would exhaust the capacity in a week leaves three days to react.
const idFillWarning = 0.5

const fewerIDs = "`holdfast txn list --all` shows who makes so many, and " +
	"`holdfast cluster config set transactional.id.expiration.ms=1d` forgets those that are idle for a day. " +
	"Choose a time longer than any job stays stopped, because Flink cannot start from a checkpoint whose ids have expired"

func (t *Transactions) stateTopicChecks() (list []finding.Finding) {
	for _, kind := range []struct {
		partitions []kafka.PartitionIndex
		text       string
	}{
		{t.Unloaded, "not loaded, so its transactions cannot begin or end; if this stays, the broker's log says why"},
		{t.Unwritable, "its coordinator cannot write, so no transaction begins there; `holdfast topic describe __transaction_state` " +
			"says what it waits for"},
		{t.Full, "its coordinator has no room for new transactional ids; " + fewerIDs},
	} {
		if len(kind.partitions) > 0 {
			list = append(list, finding.TransactionsRefused.New(partitionMessage(kafka.TransactionsTopic, kind.partitions, kind.text)))
		}
	}
	if len(t.Full) == 0 && t.Fill >= idFillWarning {
		list = append(list, finding.ManyTransactionalIDs.Newf(
			"they take %.0f%% of a coordinator's room, and new ones are refused when it is full; %s", 100*t.Fill, fewerIDs))
	}
	return list
}

func (t *Transactions) coordinatorChecks() (list []finding.Finding) {
	age := func(x *Transaction) int64 { return x.AgeMs }
	if x, more := oldest(t.Unfinished, age, func(x *Transaction) bool { return x.InDoubt }); x != nil {
		list = append(list,
			finding.TransactionInDoubt.Newf("%s is in doubt%s: its coordinator has lost records. It began %s ago, and no timeout "+
				"ends it: `%s`, then `holdfast txn resolve`", txnName(x.ID, x.Producer), more, units.Millis(x.AgeMs),
				describeCommand(x.ID, x.Producer)))
	}
	if x, more := oldest(t.Unfinished, age, (*Transaction).IsStuck); x != nil {
		list = append(list, finding.TransactionStuck.Newf("%s is stuck%s: it is decided, but has waited %s for %s. It ends by itself when "+
			"that partition takes writes: `%s`", txnName(x.ID, x.Producer), more, units.Millis(x.EndingMs),
			describeMarkers(x.Outstanding),
			describeCommand(x.ID, x.Producer)))
	}
	if x, more := oldest(t.Unfinished, age, (*Transaction).isLong); x != nil {
		relation := " of its timeout of"
		if x.AgeMs > x.TimeoutMs {
			relation = ", which is longer than its timeout of"
		}
		list = append(list, finding.LongTransaction.Newf("%s%s has been open for %s%s %s. See `%s`", txnName(x.ID, x.Producer), more,
			units.Millis(x.AgeMs), relation, units.Millis(x.TimeoutMs), describeCommand(x.ID, x.Producer)))
	}
	return list
}

func (t *Transactions) partitionChecks() (list []finding.Finding) {
	age := func(o *OpenTransaction) int64 { return o.AgeMs }
	if o, more := oldest(t.Open, age, func(o *OpenTransaction) bool { return o.Doubt != "" }); o != nil {
		list = append(list, finding.TransactionInDoubt.Newf(
			"%s is in doubt%s: %s. It%s, and no timeout ends it: `%s`, then `holdfast txn resolve`",
			txnName(o.ID, o.Producer), more, o.Doubt, o.describeBlocking(), describeCommand(o.ID, o.Producer)))
	}
	if o, more := oldest(t.Open, age, t.IsOverdue); o != nil {
		list = append(list, finding.TransactionStuck.Newf("%s is stuck%s: it%s, which is longer than any timeout: `%s`",
			txnName(o.ID, o.Producer), more, o.describeBlocking(), describeCommand(o.ID, o.Producer)))
	}
	if len(t.Held) > 0 {
		names := make([]string, len(t.Held))
		for i, p := range t.Held {
			names[i] = p.String()
		}
		slices.Sort(names)
		list = append(list,
			finding.MarkerUnreadable.Newf("readers of committed records wait before corrupt ones, which may hide a marker: %s. "+
				"That ends with the repair, or with `holdfast topic recover`", ListNames(names)))
	}
	return list
}

// oldest returns the oldest element for which `is` returns true, or nil if there is none. `more` is a parenthesized
// note on how many others match, or "".
func oldest[T any](list []T, age func(*T) int64, is func(*T) bool) (first *T, more string) {
	count := 0
	for i := range list {
		if x := &list[i]; is(x) {
			count++
			if first == nil || age(x) > age(first) {
				first = x
			}
		}
	}
	switch {
	case count >= MaxReportedTxns:
		more = fmt.Sprintf(" (and at least %d more: `holdfast txn list`)", count-1)
	case count > 1:
		more = fmt.Sprintf(" (and %d more: `holdfast txn list`)", count-1)
	}
	return first, more
}

func (o *OpenTransaction) describeBlocking() string {
	return fmt.Sprintf(" has held readers of topic %s, partition %d at offset %d for %s", o.Topic, o.Partition, o.First,
		units.Millis(o.AgeMs))
}

func describeMarkers(markers []Marker) string {
	if len(markers) == 0 {
		return "its markers"
	}
	m := markers[0]
	text := fmt.Sprintf("its marker in topic %s, partition %d", m.Topic, m.Partition)
	if m.Why != "" {
		text += " (" + m.Why + ")"
	}
	if len(markers) > 1 {
		text += fmt.Sprintf(" and %d more", len(markers)-1)
	}
	return text
}

// idShown is the length of the longest transactional id that a message shows. Clients may choose ids of up to 32
// KiB.
const idShown = 200

func isShown(id string) bool {
	return id != "" && len(id) <= idShown && shell.Visible(id) == id && !strings.Contains(id, "`")
}

// txnName returns how a message refers to a transaction: by its transactional id if that can be shown, and by its
// producer id otherwise.
func txnName(id string, producer kafka.ProducerID) string {
	if isShown(id) {
		return fmt.Sprintf("transaction %q", id)
	}
	return fmt.Sprintf("the transaction of producer %d", producer)
}

func describeCommand(id string, producer kafka.ProducerID) shell.Command {
	if isShown(id) {
		return shell.Holdfast("txn describe", id)
	}
	return shell.Holdfast("txn describe").With("--producer-id", int64(producer))
}

// TxnTopicCreatable warns if __transaction_state, which does not exist yet, cannot be created for lack of brokers.
// Its replication factor is the larger of its own setting and that of __consumer_offsets.
func TxnTopicCreatable(s *config.Broker, brokers int) (c finding.Finding) {
	setting, factor := "transaction.state.log.replication.factor", s.Transactions.ReplicationFactor
	if ofGroups := cmp.Or(s.OffsetsReplicationFactor, s.ReplicationFactor); ofGroups > factor {
		setting, factor = "offsets.topic.replication.factor, or else default.replication.factor,", ofGroups
	}
	if factor > brokers {
		c = finding.TransactionTopicUncreatable.Newf(
			"no transaction can begin: %s is %d, and the cluster has %s; start more, or remove the setting",
			setting, factor, units.Plural(brokers, "broker"))
	}
	return c
}
