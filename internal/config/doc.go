// Package config is every setting of a broker and of a topic: name, type,
// default, rule, meaning, and what it is worth when nobody sets it.
//
// It is pure. It does not read files, flags or the environment: the caller hands
// their contents over. It knows nothing of requests: what DescribeConfigs
// answers is a value that api encodes.
//
// # Invariants
//
//  1. One table holds every setting; documentation, validation, DescribeConfigs
//     and the typed structs come from it.
//  2. Every setting of Kafka's that users write is known: accepted, or accepted
//     without effect with the reason. Nothing that would weaken what the operator
//     asked for (an authorizer, a TLS listener) is silently ignored: it is refused.
//  3. No setting that can be changed over the wire names a file, a class, an
//     address or a URL.
//  4. A Broker never changes; InForce makes another one.
//  5. Flags outrank the environment, which outranks the file. Setting one key
//     leaves the default of every other as it is.
//  6. Sensitive values appear in no error, warning or description.
//  7. A stored setting that is invalid takes no other with it, and nothing is deleted where it applies.
//
// Deviations from Apache Kafka:
//   - A placeholder that cannot be filled is refused; one in a dynamic setting is text.
//   - segment.bytes is at least 1,024, and a max.message.bytes above 100 MiB counts as that.
//   - A listener that controller.listener.names names is opened only with
//     process.roles=controller.
//
// # File map
//
//	key.go           Key, the tables by name, the nearest known name
//	capped.go        values outside the range that has an effect
//	internal_topics.go  the replication factors of the internal topics
//	unknown.go       what is said of a name that is not in a table
//	value.go         types, parsed values, rules
//	topic_table.go   the settings of a topic
//	broker_table.go  the settings of a broker
//	broker_kafka_table.go  what else Kafka lists, without effect here
//	broker_rules.go  rules of single broker settings; defaults of topic settings
//	cleaner.go       Cleaner: the settings of compaction
//	topic.go         Topic, ResolveTopic
//	coordinators.go  the settings of transactions, and of groups of the consumer protocol
//	group.go         the settings of single groups
//	retention_groups.go  the groups that retention waits for
//	schema_validation.go  the topic settings that demand registered schema ids
//	travel.go        which settings backups and mirrors copy, compare or leave
//	mirror.go        links, and what a mirror takes from its source
//	archive.go       backups, and their stores
//	tiering.go       the settings of tiered storage
//	azure.go         a store in Azure Blob Storage
//	floor.go         the floor for topics: the least protection that a topic may get
//	units.go         durations and sizes with units, such as 7d and 1GiB
//	balance_topic.go the topic settings leader.racks and balance.continuous.exclude
//	growth.go        those of planned moves, and of deleted topics
//	continuous_balance.go  those of continuous balancing
//	broker.go        Broker, dynamic settings
//	in_force.go      stored settings that are invalid or contradict each other; holding deletion
//	policy.go        the settings that the cluster agrees on
//	listener.go      listeners and what they advertise
//	tls.go           what a listener encrypts with, and settings of one listener
//	tls_table.go     the settings of it
//	login.go         how clients log in
//	broker_login_table.go  the settings of that
//	kerberos.go      the keytab and the name rules of GSSAPI
//	issuer.go        whom an identity provider needs its certificate from
//	min_isr_warning.go  settings with which every restart stops writes
//	misspelt.go      settings that miss their listener
//	ip_limits.go     connection limits of single addresses
//	admission.go     ignored settings that would decide who gets in
//	provider.go      placeholders, filled from files and the environment
//	jaas.go          users in Java's login configuration
//	load_store.go    one store, for a command without a cluster
//	load.go          flags over environment over file; known, ignored, unknown
//	alone.go         settings that suggest other brokers
//	environment.go   settings from environment variables
//	script.go        what the start scripts of Kafka's images make of variables
//	script_listeners.go  listeners derived from the advertised ones
//	script_tls.go    stores and their passwords, named by variables or mounted
//	script_users.go  users in variables and in a JAAS file
//	image.go         the container image: its settings, and which directory holds the data
//	compat.go        the compat image: old variables for host and port, and what it advertises
//	compat_cluster.go  how its brokers find each other, and when one must not start alone
//	compat_login.go    the login of its tools, from a JAAS file
//	compat_topics.go   the topics that it creates at its start
//	synonyms.go      settings that say the same under two names
//	as_written.go    comments and quotes that became part of a value
//	properties.go    java.util.Properties
//	admin.go         the admin listener
//	console_oidc.go  single sign-on in the console
//	schemas.go          the listener of its own registry
//	http_listener.go    what both listeners for HTTP have
//	schema_registry.go  the registry through which its console decodes
//	audit.go         the audit log
//	security_mode.go the setting that makes access rules count
//	open_files.go    what the limit of open files allows
//	share_group.go   the settings of share groups
//	streams_group.go the settings of streams groups
//	replica_fetch.go the limits of a follower's fetches
//	dead_letters.go  why a topic takes no dead letters
//	describe.go      what DescribeConfigs answers
//	check.go         what is unsafe and what it costs
//
// KIPs: 226 (dynamic broker settings), 421 (providers), 339 (incremental changes), 390
// (compression levels), 937 (timestamp bounds).
//
//	drop_detection.go  how brokers watch for records that producers drop
package config
