// Package node builds one broker from its settings and an Env: it is the wiring,
// and the order of start and stop. It decides nothing.
//
// Start: lock and read the data directory (its journal is replayed); open the
// metadata quorum and elect; register this broker, which is a new incarnation and
// a new leader epoch for what it leads; open every log; open the doors. Stop goes
// the same way backwards, and the clean-shutdown mark comes last.
//
// File map
//
//	node.go         start and stop
//	start.go        the order of a start
//	budget.go       memory budgets as shares of the container's limit
//	migration.go    a start on metadata of an old feature level
//	waits.go        what a start waits for
//	first_topics.go the topics that the compat image creates at its start
//	stop_wait.go    a stop waits for replicas that writes would need
//	hang.go  what still works while the disk hangs
//	demotion.go  what is shown of a slow broker; starting and stopping beside one
//	insync.go       readiness waits for the replicas here
//	unread.go     what health says of topics that wait for groups
//	client_history.go  what health and metrics say of rebalances and of fenced producers
//	missed.go       what health and metrics say of records that groups have not read
//	group_series.go  the groups in the metrics, and the warning about those that are left out
//	share_groups_view.go  what health and metrics say of share groups
//	usage.go        tells other brokers what clients get of their quotas
//	trim_memory.go  gives memory back when many partitions rest
//	logins.go       what the logins of clients are made of
//	secret.go       the secret that brokers share
//	secret_check.go whether it works after a change
//	usable.go       checks of groups, logins and bootstrap
//	peers.go        what other brokers ask, and what they are asked
//	oldercopy.go    a directory that may be an older copy of itself
//	transactions_view.go  what health and metrics say of transactions
//	transactions.go the coordinator of transactions, and its way to other brokers
//	tls.go          certificates of the listeners, and who may use them without one
//	metricsport.go  the listener for metrics and health
//	console.go      what the web console gets of the broker
//	latency.go      the latency histograms
//	traffic.go      the counters that it plots, and their recent past
//	charts.go       the recent traffic of each topic and lag of each group
//	connections.go  the check of the connection limits, and the list of connections
//	user_stats.go   each user's traffic and logins
//	catch_up.go     how many bytes the replicas that are not in sync still have to copy
//	full_start.go   a start on a full disk
//	pushes.go       the streams on which leaders push to followers
//	view.go         what it shows
//	selection.go    the same of one topic
//	peek.go         one replica and its records, for the lab
//	reporter.go     the same for clients of any broker
//	reassignments.go  the planner: what it is told of this disk, and who asks for its plan
//	mirrors.go      links to other clusters
//	archive.go      backups and restores
//	tier_read.go    the reader of evicted records, and their largest timestamps
//	tier_status.go  the reports on tiered partitions and topics
//	tier_watch.go   how long eviction has waited, and when the disk will be full
//	audit_log.go    the audit log
//	access.go       what access rules would refuse
//	access_settings.go  what its file says on access, for comparison
//	load.go         the smoothed traffic of its partitions, for balancing
//	state_log.go    log lines and counters for changes of brokers, ISRs and leaders
//	losses.go       the loss ledger, for the admin listener
//	scrub.go        what health says of the scrub
//	last_run.go     what this process leaves for the next one
//	unsettled.go    the partitions that lack something, for the health of a large cluster
//	cluster_findings.go  the active controller's findings about the cluster, for metrics
//	risks.go        the failures that the cluster survives, for metrics
//	rack_layout.go  warnings about replicas and votes that share a rack
//	compaction.go what the admin listener says of the cleaner
//	acl_warnings.go  access rules that do not count
//	producers.go  the warning about the memory of producers
//	schemas.go      the schema registry and its listener
//	schemas_auth.go its logins and rights
//	drops.go        what producers have dropped
//	warnings.go     what an operator should do, though the broker serves
//	founders.go     brokers of the first start that have not come yet
//	throttled.go    replicas that a throttle keeps out of sync
//	damage.go       partitions that do not open, records that are corrupt
//	retained_replicas.go  files of former replicas: kept, read again or stray
//	deleted_topics.go  deleted topics: left out, and warned of
//	stale_dns.go    evidence that a broker's name has an outdated DNS answer
//	peer_links.go   broken links to other brokers
//	dispatch.go  the leader's side of share groups
//	tier_recovery.go  leaders whose logs cannot be made to continue the store
//	deleted_files.go  files that are deleted under the running broker, and advice for a damaged directory
//	diverged.go     replicas with records that their leader lacks
//	twin.go         another process that is this broker; one that takes the place of another
//	faults_*.go     planted faults, in builds made for proving the rigs
package node
