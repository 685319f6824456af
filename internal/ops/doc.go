// Package ops holds the cluster queries that the CLI commands and the web console share. Its functions return
// values, and know nothing of flags or terminals. This package provides the connection to a cluster (Conn) and the
// survey, which collects the status of all brokers for health checks. Each package below it covers one subject.
//
// The console runs this code inside a broker, so goroutines are started through package fanout, which keeps their
// panics from crashing the process.
//
// # Locks
//
// Links.mu is a leaf lock. No code blocks while holding it.
//
// # File map
//
//	conn.go               Conn, the connection to a cluster
//	console_conn.go       a Conn for the console, whose broker opens the connections
//	permissions.go        skipping requests that would be denied
//	client.go             timeouts, and the options of every Kafka client
//	client_config.go      the client settings
//	client_security.go    connections with TLS and SASL
//	client_dial.go        lookups and TCP connections
//	client_links.go       tracking a client's connections and their outstanding requests
//	client_probe.go       probing which protocol is spoken at an address
//	survey.go             collecting the cluster state for `cluster health` and `upgrade-check`
//	survey_fenced.go      whether a fenced broker is running
//	survey_impostors.go   who answers at the advertised addresses, asked without TLS or a login
//	survey_large.go       the survey of a large cluster, without listing all partitions
//	survey_catchup.go     waiting until all brokers have applied the newest metadata
//	survey_replicas.go    the state of each replica, for health, `can-stop` and `upgrade-check`
//	survey_bootstrap.go   detecting bootstrap addresses that belong to different clusters
//	advertised.go         detecting brokers that advertise a wrong address
//	admin_doors.go        finding the brokers' admin endpoints (Door)
//	member_reports.go     reading an admin route from each member, and the errors of that
//	admin_listener.go     reading admin routes over HTTP
//	client_port.go        reading admin routes through the Kafka listener
//	relay.go              asking a broker that refuses clients through another broker
//	connections.go        the open connections of all brokers
//	user_stats.go         each user's traffic and logins on all brokers
//	admin_login.go        authenticating to admin listeners
//	broker_error.go       an error code with the broker's message
//	unavailable.go        errors that mean that a broker or leader is unavailable
//	load.go               the traffic and disk usage of brokers and topics
//	metadata.go           metadata requests that skip brokers that are down
//	controllers.go        the controller quorum, and the lag of each controller
//	reports.go            reading reports from any broker: reassignment status and cluster members
//	time_left.go          estimating how long reassignments will take
//	reassignments.go      ongoing reassignments, and the replicas that they add
//	force_remove.go       removing replicas whose disks are lost
//	deleted.go            listing, undeleting and purging deleted topics
//	disk_space.go         whether data fits on the brokers' disks
//	call.go               JSON calls carried in DescribeCluster requests
//	archive.go            backups and restores
//	erasure.go            the calls of `topic erase`
//	topic_settings.go     removed topic settings: their values in force, and removing at once
//	tiered.go             the sizes of tiered topics in the store
//	mirrors.go            the status of mirror links, and calls that manage them
//	refused_clients.go    the clients that the brokers keep refusing
//	schemas.go            calls to the schema registry
//	dropped_records.go    evidence that producers have dropped records
package ops
