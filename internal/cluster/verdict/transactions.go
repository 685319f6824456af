package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/kafka"
)

// What a loss of records means for transactions.
const (
	PartitionLoses = "Transactions: one that wrote to a lost part may be incomplete, although it was committed. One whose end\n" +
		"is lost is in doubt, and holds readers back: `holdfast txn list` shows it, and `holdfast txn resolve` ends it.\n" +
		"One that is still open can commit without corrupt records that were given up, and its producer hears success: to prevent\n" +
		"that, `holdfast txn abort` it first."
	CoordinatorLoses = "Transactions: decisions to commit or abort may be lost with __transaction_state. What was unfinished is in\n" +
		"doubt, and holds readers back: `holdfast txn list` shows it, and `holdfast txn resolve` ends it. Producers must restart.\n" +
		"Brokers need some seconds to find these transactions: until then an empty list, and health, prove nothing about them."
)

// OffsetsLose is what a loss in __consumer_offsets means. No coordinator can tell a group that it has forgotten from a new one.
const OffsetsLose = "Groups: committed offsets may be lost with __consumer_offsets. A group without one begins where auto.offset.reset\n" +
	"says, and with latest skips records. Before consumers start, check `holdfast group describe`, and use `holdfast group seek`."

// SchemasLose is what a loss in __schemas means.
const SchemasLose = "Schemas: versions, settings and schemas may be lost with __schemas, and a record without its schema cannot be\n" +
	"decoded. `holdfast schema check TOPIC` names the ids that are missing. Registering such a schema again brings its\n" +
	"id back; one that was imported needs the import again."

// What no broker can prevent: a Fetch names no group, and a position that was kept looks like a seek.
const (
	PositionsAfterLoss = "Consumers: new records may get the offsets of lost ones. A consumer that runs through the loss and validates\n" +
		"no leader epochs may skip them unnoticed, above all if it has committed nothing. Restart such consumers."
	PositionsAfterDeletion = "Stop the consumers of a deleted topic before its name is used again: one that keeps its position may skip\n" +
		"the new topic's first records unnoticed."
)

// Transactions is what one broker knows of transactions: as their coordinator, and as the leader of their partitions.
type Transactions struct {
	// Unloaded are the partitions of the internal topic that it is to lead, and whose ids get no answer.
	Unloaded []kafka.PartitionIndex `json:"unloaded_coordinators"`
	// Unwritable are those that are loaded, and refuse what they would have to store.
	Unwritable []kafka.PartitionIndex `json:"unwritable_coordinators"`
	// Full are those that take no new id.
	Full []kafka.PartitionIndex `json:"full_coordinators"`
	// Fill is the share of its room for ids that the fullest coordinator uses.
	Fill float64 `json:"id_room_used"`
	// IDs counts the transactional ids, also those that are idle.
	IDs int `json:"ids"`
	// Unfinished are the transactions that are open or ending at their coordinator.
	Unfinished []Transaction `json:"unfinished"`
	// Open are the transactions without a marker in the partitions that it leads.
	Open []OpenTransaction `json:"open_in_partitions"`
	// Pending are the offsets of open transactions in the groups that it coordinates.
	Pending []PendingOffset `json:"pending_offsets"`
	// Held are the partitions whose last stable offset stays before corrupt records.
	Held []kafka.TopicPartition `json:"held_by_corruption"`
	// MaxTimeoutMs is the setting transaction.max.timeout.ms.
	MaxTimeoutMs int64 `json:"max_timeout_ms"`
}

// Transaction is one that is open or ending, as its coordinator has it.
type Transaction struct {
	ID       string              `json:"transactional_id"`
	Producer kafka.ProducerID    `json:"producer_id"`
	Epoch    kafka.ProducerEpoch `json:"producer_epoch"`
	Version  int8                `json:"version"`
	Number   int64               `json:"number,omitempty"` // tells it from others of its epoch
	State    string              `json:"state"`            // by Kafka's name
	AgeMs    int64               `json:"age_ms"`
	InDoubt  bool                `json:"in_doubt,omitempty"`
	// Cut are the partitions that have lost records since they joined it, so that it can only abort.
	Cut []kafka.TopicPartition `json:"cut_partitions,omitempty"`
	// Outstanding are the markers that have not been written, and EndingMs is for how long the oldest has been due.
	Outstanding []Marker `json:"outstanding_markers,omitempty"`
	EndingMs    int64    `json:"ending_ms,omitempty"`
}

// PendingOffset is one that counts for a group if its transaction commits.
type PendingOffset struct {
	Group     string               `json:"group"`
	Topic     string               `json:"topic"`
	Partition kafka.PartitionIndex `json:"partition"`
	Offset    kafka.Offset         `json:"offset"`
	Producer  kafka.ProducerID     `json:"producer_id"`
	AgeMs     int64                `json:"age_ms"`
}

// Marker is one that a transaction waits for.
type Marker struct {
	Topic     string               `json:"topic"`
	Partition kafka.PartitionIndex `json:"partition"`
	Why       string               `json:"why,omitempty"` // it is not written yet
}

// WhyNoMarker puts the last answer to a marker into words. It is empty while there has been none.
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

// OpenTransaction is one without a marker in a partition.
type OpenTransaction struct {
	Topic     string               `json:"topic"`
	Partition kafka.PartitionIndex `json:"partition"`
	ID        string               `json:"transactional_id,omitempty"` // empty: the leader does not know it
	Producer  kafka.ProducerID     `json:"producer_id"`
	Epoch     kafka.ProducerEpoch  `json:"producer_epoch"`
	First     kafka.Offset         `json:"first_offset"`
	AgeMs     int64                `json:"age_ms"`          // at least; a replica that has restarted may not know when it began
	Doubt     string               `json:"doubt,omitempty"` // why it is in doubt; empty: it is not
	Weak      bool                 `json:"weak,omitempty"`  // the topic has durability=page-cache
	// Number and Version are its coordinator's. They are 0 unless it has written since the partition last got a leader.
	Number  int64 `json:"number,omitempty"`
	Version int8  `json:"version,omitempty"`
	// Vouched says that a coordinator will end it, or that the leader is about to ask whether one will.
	Vouched bool `json:"vouched,omitempty"`
}

const (
	// holdsLong is how long a transaction may hold readers back before it is named.
	holdsLong = time.Minute
	// EndsLate is how long markers may take. An election of a leader takes a few seconds.
	EndsLate = 30 * time.Second
	// timeoutSlack is how long a transaction may outlive the longest timeout although no coordinator vouches for it.
	timeoutSlack = time.Minute
	// TroubleMax is how many transactions of each kind of trouble Checks need.
	TroubleMax = 1000
)

// IsStuck reports whether it is decided, and its markers are late.
func (t *Transaction) IsStuck() bool { return !t.InDoubt && t.EndingMs > EndsLate.Milliseconds() }

// IsOverdue reports whether a transaction is older than any timeout explains. A coordinator that vouches for it may
// have given it its whole timeout again, any number of times.
func (t *Transactions) IsOverdue(o *OpenTransaction) bool {
	return o.Doubt == "" && !o.Vouched && o.AgeMs > t.MaxTimeoutMs+timeoutSlack.Milliseconds()
}

// Sieve keeps the open transactions that Checks speak of, TroubleMax of each kind.
type Sieve struct{ doubted, overdue, long int }

// Keeps reports whether o is to be added to t.
func (s *Sieve) Keeps(t *Transactions, o *OpenTransaction) bool {
	var count *int
	switch {
	case o.Doubt != "":
		count = &s.doubted
	case t.IsOverdue(o):
		count = &s.overdue
	case o.AgeMs > holdsLong.Milliseconds():
		count = &s.long
	default:
		return false
	}
	*count++
	return *count <= TroubleMax
}

// TransactionCounts are the numbers of Transactions that need somebody, or may.
type TransactionCounts struct {
	// InDoubt and Stuck count a transaction once at its coordinator, and once in each partition that says so.
	InDoubt, Stuck int
	// OldestMs is the age of the oldest transaction that is open in a partition.
	OldestMs int64
}

// Counts counts.
func (t *Transactions) Counts() (c TransactionCounts) {
	for i := range t.Unfinished {
		switch x := &t.Unfinished[i]; {
		case x.InDoubt:
			c.InDoubt++
		case x.IsStuck():
			c.Stuck++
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

// Checks are those that have something to say. Each kind of trouble is one line, which names the oldest transaction.
func (t *Transactions) Checks() []Check {
	return slices.Concat(t.ofShards(), t.ofCoordinator(), t.ofPartitions())
}

func transactionProblem(format string, args ...any) Check {
	return Check{Name: "transactions", OK: true, Damage: true, Reason: fmt.Sprintf(format, args...)}
}

// crowded is the Fill from which health warns. A job that would use up the room in a week leaves three days to act.
const crowded = 0.5

const fewerIDs = "`holdfast txn list --all` shows who makes so many, and " +
	"`holdfast cluster config set transactional.id.expiration.ms=86400000` forgets those that are idle for a day"

func (t *Transactions) ofShards() (list []Check) {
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
			list = append(list, transactionProblem("%s", line(kafka.TransactionsTopic, kind.partitions, kind.text)))
		}
	}
	if len(t.Full) == 0 && t.Fill >= crowded {
		list = append(list, Check{Name: "transactional ids", OK: true, Reason: fmt.Sprintf(
			"they take %.0f%% of a coordinator's room, and new ones are refused when it is full; %s", 100*t.Fill, fewerIDs)})
	}
	return list
}

func (t *Transactions) ofCoordinator() (list []Check) {
	age := func(x *Transaction) int64 { return x.AgeMs }
	if x, more := oldest(t.Unfinished, age, func(x *Transaction) bool { return x.InDoubt }); x != nil {
		list = append(list, transactionProblem("%s is in doubt%s: its coordinator has lost records. It began %s ago, and no timeout "+
			"ends it: `%s`, then `holdfast txn resolve`", called(x.ID, x.Producer), more, spelt(x.AgeMs), describing(x.ID, x.Producer)))
	}
	if x, more := oldest(t.Unfinished, age, (*Transaction).IsStuck); x != nil {
		list = append(list, transactionProblem("%s is stuck%s: it is decided, but has waited %s for %s. It ends by itself when "+
			"that partition takes writes: `%s`", called(x.ID, x.Producer), more, spelt(x.EndingMs), waitedFor(x.Outstanding),
			describing(x.ID, x.Producer)))
	}
	return list
}

func (t *Transactions) ofPartitions() (list []Check) {
	age := func(o *OpenTransaction) int64 { return o.AgeMs }
	if o, more := oldest(t.Open, age, func(o *OpenTransaction) bool { return o.Doubt != "" }); o != nil {
		list = append(list, transactionProblem("%s is in doubt%s: %s. It%s, and no timeout ends it: `%s`, then `holdfast txn resolve`",
			called(o.ID, o.Producer), more, o.Doubt, o.holds(), describing(o.ID, o.Producer)))
	}
	if o, more := oldest(t.Open, age, t.IsOverdue); o != nil {
		list = append(list, transactionProblem("%s is stuck%s: it%s, which is longer than any timeout: `%s`",
			called(o.ID, o.Producer), more, o.holds(), describing(o.ID, o.Producer)))
	}
	isLong := func(o *OpenTransaction) bool {
		return o.Doubt == "" && !t.IsOverdue(o) && o.AgeMs > holdsLong.Milliseconds()
	}
	if o, more := oldest(t.onePerProducer(isLong), age, isLong); o != nil {
		c := Check{Name: "transactions", OK: true, Reason: fmt.Sprintf("%s%s%s. Its producer or its timeout ends it, "+
			"or `%s`", called(o.ID, o.Producer), more, o.holds(), txnCommand("txn abort", o.ID, o.Producer))}
		if more == "" {
			c.Cause, c.Subject = LongTransaction, fmt.Sprint(o.Producer)
		}
		list = append(list, c)
	}
	if len(t.Held) > 0 {
		names := make([]string, len(t.Held))
		for i, p := range t.Held {
			names[i] = p.String()
		}
		slices.Sort(names)
		list = append(list, transactionProblem("readers of committed records wait before corrupt ones, which may hide a marker: %s. "+
			"That ends with the repair, or with `holdfast topic recover`", Some(names)))
	}
	return list
}

// onePerProducer keeps, of the partitions in which a transaction of some kind is open, the one where that has been longest.
func (t *Transactions) onePerProducer(is func(*OpenTransaction) bool) (list []OpenTransaction) {
	places := map[kafka.ProducerID]int{}
	for i := range t.Open {
		o := &t.Open[i]
		switch at, known := places[o.Producer]; {
		case !is(o):
		case !known:
			places[o.Producer] = len(list)
			list = append(list, *o)
		case o.AgeMs > list[at].AgeMs:
			list[at] = *o
		}
	}
	return list
}

// oldest finds the oldest of a kind, nil if there is none, and says in brackets how many more there are.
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
	case count >= TroubleMax:
		more = fmt.Sprintf(" (and at least %d more: `holdfast txn list`)", count-1)
	case count > 1:
		more = fmt.Sprintf(" (and %d more: `holdfast txn list`)", count-1)
	}
	return first, more
}

func (o *OpenTransaction) holds() string {
	return fmt.Sprintf(" has held readers of topic %s, partition %d at offset %d for %s", o.Topic, o.Partition, o.First, spelt(o.AgeMs))
}

func waitedFor(markers []Marker) string {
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

// idShown is the longest transactional id that a line names. Clients choose ids of up to 32 KiB.
const idShown = 200

func isShown(id string) bool {
	return id != "" && len(id) <= idShown && shell.Visible(id) == id && !strings.Contains(id, "`")
}

// called is what a line calls a transaction.
func called(id string, producer kafka.ProducerID) string {
	if isShown(id) {
		return fmt.Sprintf("transaction %q", id)
	}
	return fmt.Sprintf("the transaction of producer %d", producer)
}

func describing(id string, producer kafka.ProducerID) shell.Command {
	return txnCommand("txn describe", id, producer)
}

func txnCommand(words, id string, producer kafka.ProducerID) shell.Command {
	if isShown(id) {
		return shell.Holdfast(words, id)
	}
	return shell.Holdfast(words).With("--producer-id", int64(producer))
}

func spelt(ms int64) time.Duration { return (time.Duration(ms) * time.Millisecond).Round(time.Second) }

// UnmadeTransactions warns that the internal topic of transactions, which does not exist yet, cannot be created.
// It gets as many replicas as its own setting asks for, or as that of the topic of groups.
func UnmadeTransactions(s *config.Broker, brokers int) Check {
	c := Check{Name: "transactions", OK: true}
	setting, copies := "transaction.state.log.replication.factor", s.Transactions.ReplicationFactor
	if ofGroups := cmp.Or(s.OffsetsReplicationFactor, s.ReplicationFactor); ofGroups > copies {
		setting, copies = "offsets.topic.replication.factor, or else default.replication.factor,", ofGroups
	}
	if copies > brokers {
		c.Reason = fmt.Sprintf("no transaction can begin: %s is %d, and the cluster has %d broker(s); start more, or remove the setting",
			setting, copies, brokers)
	}
	return c
}
