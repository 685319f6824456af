// Package cli is the command line: the broker's commands, the client's commands
// and the tools, with everything that a person or a script sees of them.
//
// It is not a second client library and not a second server: the client is
// franz-go's, the broker is started through StartBroker, and what a setting
// means is config's business.
//
// # Invariants
//
//  1. stdout carries data only; everything for people goes to stderr. Nothing is
//     coloured, asked or redrawn where there is no terminal.
//  2. Exit statuses: 0 done or good, 1 could not, 2 wrong command line, 10 asked
//     and the answer is bad, 11 asked and the answer is unknown or partial.
//  3. produce exits 0 only if every input record was acknowledged, and always
//     says how many were acknowledged, refused, and neither.
//  4. With an unacked file, a record is durable in it before it is sent, and
//     leaves it only after it was acknowledged. A crash at any point leaves too
//     much in the file, never too little.
//  5. consume --group commits a record only after it was written to stdout.
//  6. Nothing is destroyed without --yes or a person's "yes"; --dry-run shows the
//     plan.
//  7. Errors say what failed, why, and what to do.
//
// # Locks
//
// producing.mu, waits.mu, links.mu and ledger.mu are leaves; no wait happens under them.
//
// # File map
//
//	cli.go             Program, Run, the root command
//	streams.go         terminal, environment, signals
//	exit.go            exit statuses, errors with cause and fix
//	usage.go           what a wrong flag or format is answered
//	output.go          -O, tables, confirmation
//	visible.go         names stay text: in a terminal, in JSON and in YAML
//	client.go          the flags of a client, the admin client, completion of topic names
//	client_config.go   -b, -X, properties files, environment and profile, put together
//	client_security.go connections with TLS and a login
//	client_diagnose.go why a connection fails, and which setting mends it
//	doctor.go          doctor connect
//	profile.go         profiles: named clusters in one file
//	topic.go           topic create, list; results
//	topic_describe.go  topic describe
//	topic_short.go     topic describe --short
//	topic_traffic.go   topic describe: size, rate, weak acks
//	topic_replicas.go  topic describe: what each replica holds, what writes wait for
//	topic_change.go    topic alter, delete, trim
//	topic_copies.go    topic alter --replicas
//	topic_loss.go      what a change of settings deletes now
//	topic_compact.go   topic compact
//	topic_compaction.go what brokers say about compaction, for compact, alter and describe
//	upgrade_shrinks.go the topics that an upgrade begins to compact
//	topic_apply.go     topic apply
//	topic_strimzi.go   topic apply: KafkaTopic resources
//	topic_recover.go   topic recover: partitions without a leader
//	pattern.go         names with * and ?
//	topic_given_up.go  what recover went on without, in describe
//	topic_goon.go      topic recover: partitions that lack records
//	produce.go         produce: flags, client options, connecting
//	produce_run.go     produce: reading, sending, waiting, counting
//	produce_input.go   produce: bytes into records, with their places
//	produce_jsonl.go   produce -f jsonl
//	produce_csv.go     produce --csv
//	text_input.go      byte order marks, UTF-16, CR LF
//	produce_waits.go   produce: what is waited for
//	produce_leader.go  produce: a leader that is frozen is left
//	client_known.go    other brokers of a cluster, where the named ones are silent
//	client_links.go    connections of a client: who owes an answer
//	ledger.go          the unacked file
//	ledger_pipe_*.go   from a pipe into the unacked file, in the kernel
//	consume.go         consume
//	consume_offset.go  consume: -o
//	consume_group.go   consume: --group
//	consume_wait.go    consume: what it says while the broker is away
//	group_list.go      group list
//	group.go           group describe, delete, offset-delete
//	group_lag.go       how old what a group did not consume is
//	group_seek.go      group seek
//	acl.go             acl list; how rules are named and shown
//	acl_change.go      acl create, delete
//	acl_grant.go       acl grant, revoke
//	acl_report.go      who access rules would refuse, and how to let them in
//	api.go             api
//	cluster.go         cluster info
//	cluster_config.go  cluster config
//	cluster_in_force.go  which value of a policy setting counts, and where it comes from
//	cluster_defaults.go  the defaults of all brokers: where they differ, and what an upgrade stores
//	cluster_loss.go    what a change of a default deletes
//	security_mode.go   cluster config set: the question before access is opened
//	cluster_controllers.go  cluster controllers
//	cluster_health.go  cluster health
//	cluster_seen.go    what cluster health and upgrade-check ask for their verdicts
//	cluster_upgrade.go cluster upgrade
//	upgrade_check.go   upgrade-check
//	feature_levels.go  the feature levels that brokers know, and the one in force
//	cluster_recover.go cluster recover
//	cluster_troubles.go  what health knows, for the other commands
//	loss.go            loss list and loss accept: the loss ledger
//	group_seek_file.go the file of group seek --from-file
//	topic_few_copies.go  warnings of topics with too few copies
//	advertised.go      brokers that tell clients a wrong address
//	operator.go        a login with the broker's secret, for commands that manage users and rights
//	quota.go           how much clients may use
//	user.go            user create, list, alter, delete
//	user_password.go   where a password comes from
//	client_probe.go    who speaks at an address
//	cluster_strangers.go addresses that lead to different clusters
//	admin_doors.go     what the brokers' admin listeners tell
//	client_port.go     the same on the port for clients
//	admin_login.go     who reads them
//	watch.go           --watch
//	config.go          config check, config keys
//	config_certificates.go  config check: the files that listeners encrypt with
//	log.go             log check; where the segments are
//	log_dump.go        log dump
//	lock.go            who has a data directory
//	system_*.go        what Windows lacks: locks, brokers
//	server.go          server, dev
//	dev_cluster.go     dev --brokers: several brokers in one terminal
//	dev_secure.go      dev --secure: users, rights and files for clients
//	dev_certs.go       its certificates
//	dev_child_*.go     what binds their processes to dev
//	faults_*.go        links between brokers that rigs can cut, in no build that ships
//	start.go           how a broker is started
//	notify.go          what systemd is told
//	memory.go          the memory limit of a container
//	volume_*.go        a container whose data has no volume
//	orphans*.go        what process 1 of a container owes the others
//	sim.go             sim
//	version.go         version
package cli
