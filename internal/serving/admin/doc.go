// Package admin is the HTTP door for operators: Prometheus metrics, health and
// profiles. It listens on loopback unless it is told otherwise.
//
// What it is not: it changes nothing and computes nothing; it shows a View, the
// one query layer that metrics, health and the console share. Counters are
// read when somebody looks; only the few that the console plots are noted all the time.
//
//	GET /metrics        Prometheus text: our own names (holdfast_...) and the
//	                    names that dashboards for Strimzi and kafka_exporter read
//	GET /livez          200 while the process can answer at all
//	GET /readyz         200 when the broker serves; otherwise 503 and the reasons
//	GET /healthz        the same as /readyz with one line per check
//	GET /v1/status      this broker and the cluster as it sees it, in JSON; with ?brief only the ids and the members
//	GET /v1/partitions  its replicas, and what leaders know of followers, in JSON; ?topic=~: those of deleted topics
//	GET /v1/unsettled   the cluster's partitions that lack a leader or a replica, in JSON
//	GET /v1/risks       how many failures lose a record or stop writes, in JSON
//	GET /v1/access      whether access rules count, and what they would refuse, in JSON
//	GET /v1/users       each user's traffic, connections and logins, in JSON
//	GET /v1/traffic     counters of what was written and read, and of how long that took, in JSON; with ?past, of ten minutes
//	GET /v1/moves       moves under way and planned, or a preview, in JSON
//	GET /v1/deleted     the deleted topics that can come back, in JSON
//	GET /v1/losses      the loss ledger, in JSON
//	GET /v1/weak-acks   who has written with less than acks=all, in JSON
//	GET /v1/producers   who writes where in the cluster, and what each has dropped, in JSON; with ?refused, whom the brokers refuse
//	GET /v1/transactions  those that are unfinished, in JSON
//	    /debug/pprof    profiles, for programs of this machine unless admin.profiles says otherwise
//
// Package report declares the routes below /v1, with the types of their responses.
//
// /v1/partitions and /v1/weak-acks take ?topic=NAME, and with it &from=PARTITION and &count=N, or
// ?topics=NAME,NAME. They then look at no other partition.
//
// /livez and /readyz are open to everybody. Who may read the others, the Gate says. Every other path is the Console's.
//
// File map
//
//	view.go     what there is to see
//	admin.go    the HTTP server
//	error_log.go  the messages of net/http in the log of the broker
//	reports.go  the routes below /v1, for the port of clients
//	traffic.go  what the console plots, and its recent past
//	console.go  what the web console gets: every other path, and a way to the brokers
//	auth.go     who may read
//	sampling.go the profiles of locks and waits
//	operator.go the login of whoever can read the broker's secret
//	status.go   the View as JSON
//	metrics_findings.go  the metric of findings
//	selection.go reports on some topics, or some partitions of one
//	unsettled.go reports for the health of a large cluster
//	access.go   what access rules would refuse
//	connection_limit.go  which connection of the admin port makes room for a new one
//	connections.go  the open connections by client, user and address
//	users.go    usage by user, and its metrics
//	weak_acks.go who writes with less than acks=all
//	reassignments.go  the routes that the active controller answers, and its metrics of moves
//	losses.go   the loss ledger, and its metrics
//	metrics_drops.go  what producers have dropped, and its metrics
//	risks.go    metrics of the failures that the cluster survives
//	transactions.go  transactions, and their metrics
//	scrape.go   GET /metrics: formats, and series that are streamed
//	scrape_times.go  when each client has last scraped
//	metrics.go  the View as Prometheus metrics, metrics_groups.go its consumer groups
//	metrics_partitions.go  those of each partition and topic
//	metrics_cleaner.go  those of compaction
//	metrics_delays.go  those of slow disks and links
//	metrics_latency.go  the histograms of requests, fsyncs and waits for followers
//	disk.go     what the system counts of the process's disk traffic
//	metrics_producers.go  the memory of producers
//	metrics_rebalances.go  rebalances and refused joins
//	metrics_unread.go  what is kept for groups, and what they have missed
//	metrics_share_groups.go  those of share groups
//	metrics_archive.go  those of backups
//	metrics_tier.go     those of tiered storage
//	metrics_mirrors.go the metrics of links
package admin
