package finding

// These kinds are in the section "Groups, producers, transactions and schemas".
var (
	GroupsUnloaded = clients.declare(Kind{Code: "groups-unloaded", Severity: Problem, Check: "groups",
		Meaning: "The coordinator is loading.",
		Remedy:  "If that lasts, read its log."})
	OffsetsTopicUncreatable = clients.declare(Kind{Code: "offsets-topic-uncreatable", Severity: Warning, Check: "groups",
		Meaning: "There are too few brokers for `__consumer_offsets`, so no group works.",
		Remedy:  "Start more, or remove the named setting."})
	GroupMemory = clients.declare(Kind{Code: "group-memory", Severity: Warning, Others: []Severity{Problem}, Check: "group memory",
		Meaning: "Groups are near [their limit](../guide/groups.md#limits).",
		Remedy:  "Delete unused ones, lower `offsets.retention.minutes`, or give the container more memory."})
	GroupsWithoutMetrics = clients.declare(Kind{Code: "groups-without-metrics", Severity: Warning, Check: "group metrics",
		NamesClients: true,
		Meaning:      "A broker coordinates more groups in use than [its metrics hold](limits.md#groups-in-the-metrics).",
		Remedy:       "Watch their lag with `group describe`. Use fewer group ids, or spread `__consumer_offsets` over more brokers."})
	RebalanceStorm = clients.declare(Kind{Code: "rebalance-storm", Severity: Warning, Harm: RecordsWait,
		Check: "rebalances", Alert: "HoldfastRebalanceStorm", NamesClients: true,
		Meaning: "A consumer group has [kept rebalancing](../guide/groups.md#find-out-why-a-group-rebalances) for three minutes.",
		Remedy:  "`group describe` shows who left when, and which offsets do not move."})
	StuckShareGroup = clients.declare(Kind{Code: "stuck-queue", Severity: Warning, Check: "queues", Alert: "HoldfastQueueStuck",
		Harm: RecordsWait,
		Meaning: "A share group has [been stuck](../guide/queues.md#when-a-queue-is-stuck) for 30 s. It loses nothing, and a rolling " +
			"restart may continue.",
		Remedy: "Apply the printed fix."})
	ProducerMemory = clients.declare(Kind{Code: "producer-memory", Severity: Warning, Others: []Severity{Problem},
		Check: "producer memory", Alert: "HoldfastManyProducers",
		Meaning: "Producer state uses over half of `producer.state.max.bytes`. This is a warning until new producers must wait.",
		Remedy:  "[Find the application](../guide/sizing.md#producers)."})
	DroppedRecords = clients.declare(Kind{Code: "dropped-records", Severity: Warning, Harm: RefusedRequests, Others: []Severity{Passing},
		Alert:   "HoldfastProducerDropsRecords",
		Lines:   []string{"dropped records: ..."},
		Meaning: "Records sent with `acks=0` were rejected, and are lost.",
		Remedy:  "[Fix the producer](../guide/producers.md), and run `producer accept`."})
	FailedSends = clients.declare(Kind{Code: "failed-sends", Severity: Warning, Others: []Severity{Passing},
		Alert: "HoldfastProducerDropsRecords",
		Lines: []string{"failed sends: ..."},
		Meaning: "Sends failed, or a producer has tried to [commit what an operator had " +
			"aborted](../guide/producers.md#a-commit-after-an-operators-abort). The application may have repeated them, so check " +
			"before you resend. Other errors in transactions, and errors of unauthorised users, are only advice.",
		Remedy: "[Fix the producer](../guide/producers.md), and run `producer accept`."})
	ProducersUnlisted = clients.declare(Kind{Code: "producers-unlisted", Severity: Warning, Lines: []string{"producer errors: ..."},
		NoAlert: Provokable,
		Meaning: "The list of producers is incomplete: over ten have errors, or a broker has not reported.",
		Remedy:  "Run `producer list --errors`."})
	MissingTopic = clients.declare(Kind{Code: "missing-topic", Severity: Warning, Harm: RefusedRequests, NoAlert: Provokable,
		Lines: []string{"missing topic: ..."},
		Meaning: "A client [asks for a topic that does not " +
			"exist](../guide/producers.md#a-client-asks-for-a-topic-that-does-not-exist).",
		Remedy: "Run `topic undelete` if the line names a deletion. Otherwise create it, or correct the name or the ACLs. If the " +
			"client no longer needs it, run `producer accept`."})
	LoginsFail = clients.declare(Kind{Code: "logins-fail", Severity: Passing, Lines: []string{"the logins of user ... keep failing"},
		Meaning: "The logins of an existing user [keep failing](usage.md#failed-logins). This is only advice, " +
			"because anybody who knows the name can cause it.",
		Remedy: "If the address is that of your application, check its password and SASL mechanism."})
	TransactionInDoubt = clients.declare(Kind{Code: "transaction-in-doubt", Severity: Problem,
		Check: "transactions", Alert: "HoldfastTransactionInDoubt",
		Meaning: "A transaction's outcome may be lost.",
		Remedy:  "[Resolve it](../guide/exactly-once.md#a-transaction-in-doubt)."})
	TransactionStuck = clients.declare(Kind{Code: "transaction-stuck", Severity: Problem,
		Check: "transactions", Alert: "HoldfastTransactionStuck",
		Meaning: "A transaction [does not end](../guide/exactly-once.md#a-stuck-transaction).",
		Remedy:  "Run the printed command."})
	SharedTransactionalID = clients.declare(Kind{Code: "shared-transactional-id", Severity: Warning, Check: "transactional ids",
		NamesClients: true, Harm: RefusedRequests,
		Meaning: "[Two producers](../guide/exactly-once.md#two-producers-with-one-id) keep fencing each other.",
		Remedy:  "Give each its own `transactional.id`. `txn describe` names both hosts."})
	TransactionsRefused = clients.declare(Kind{Code: "transactions-refused", Severity: Problem,
		Check: "transactions", Alert: "HoldfastTransactionsRefused",
		Meaning: "A coordinator cannot load, write, or accept new ids.",
		Remedy:  "Wait a moment, then follow the line's advice."})
	MarkerUnreadable = clients.declare(Kind{Code: "marker-unreadable", Severity: Problem,
		Check: "transactions", Alert: "HoldfastCorruption",
		Meaning: "Corrupt records may hide a transaction marker.",
		Remedy:  "Wait for the repair, or run `topic recover`."})
	LongTransaction = clients.declare(Kind{Code: "long-transaction", Severity: Warning,
		Check: "transactions", Cause: "long-transaction", Alert: "HoldfastTransactionLong",
		Meaning: "A transaction has been open for five minutes, and for 80 % of its own timeout.",
		Remedy:  "[Check that its producer runs](../guide/exactly-once.md#a-stuck-transaction), before the timeout aborts it."})
	TransactionTopicUncreatable = clients.declare(Kind{Code: "transaction-topic-uncreatable", Severity: Warning,
		Check: "transactions", Cause: "too-few-brokers",
		Meaning: "There are too few brokers for `__transaction_state`.",
		Remedy:  "Start more, or remove the named setting."})
	ManyTransactionalIDs = clients.declare(Kind{Code: "many-transactional-ids", Severity: Warning,
		Check: "transactional ids", Alert: "HoldfastTransactionalIDsRunOut",
		Meaning: "The ids use half of their memory limit.",
		Remedy:  "[Let them expire sooner](../guide/exactly-once.md#too-many-transactional-ids)."})
	SchemasUnloaded = clients.declare(Kind{Code: "schemas-unloaded", Severity: Problem, Check: "schemas",
		Meaning: "The schema registry is loading.",
		Remedy:  "If that lasts, read the log."})
	SchemaMemory = clients.declare(Kind{Code: "schema-memory", Severity: Warning, Check: "schemas",
		Meaning: "The schema registry is nearly full.",
		Remedy:  "Give the container more memory, or use [`schema erase`](schemas.md#deleting), which makes records unreadable."})
)
