// Package api answers Kafka requests: one file per API key, each of which
// decodes, asks for authorisation, calls the rooms below and encodes the reply.
// It is the only place that answers in Kafka error codes.
//
// What it is not: it owns no connection (server does) and decides nothing about
// the cluster (controller does).
//
// A request is handled in two stages. Begin runs in request order on the
// connection's reader and must not wait; what it returns is a reply or a Pending.
// Finish runs on the connection's writer when the request is first in line, as
// often as it takes, and builds the reply when everything it waits for has
// happened. Pipelined produces therefore overlap their flushes.
//
// Invariants
//
//  1. A request's bytes are used during Begin only; whatever outlives it is
//     copied.
//  2. Unknown keys and versions close the connection, except ApiVersions, which
//     is answered in version 0 (KIP-511).
//  3. A replica's Fetch and broker-internal keys are refused on a client connection;
//     other requests with a replica id are answered as a consumer's. A connection
//     becomes a broker's by proof only (package auth), and a broker speaks for itself only.
//
// Deviations from Apache Kafka:
//   - A broker's request with bytes after its end closes the connection. A client's
//     is answered.
//   - A command that finds no controller, or whose outcome is unknown, is
//     REQUEST_TIMED_OUT after 20 s at most.
//   - Something that a request names several times is answered once. Groups that
//     OffsetFetch, DescribeGroups or DeleteGroups name twice are INVALID_REQUEST
//     the second time.
//
// File map
//
//	api.go            the API type, requests, dispatch
//	door.go           what a server calls: brokers prove themselves, clients pass
//	door_own.go       hellos with this broker's own id
//	private.go        what brokers ask beside the API of clients
//	table.go          every request and operation: permissions, limits, place, audit and handler
//	table_rows.go     the columns of that table
//	dispatch.go       applies a row to a request
//	order.go          which requests of a connection wait for which
//	reply.go          replies: bytes and file ranges
//	response_size.go  the memory that a response reserves before it is built
//	describe_configs_reply.go  replies of DescribeConfigs, encoded one resource at a time
//	run.go            requests that wait for the controller or a disk
//	acls.go           what requests about access rules have in common
//	permissions.go    the type of a permission
//	observe.go        what would have been refused while security.mode is observe
//	authorize.go      the one place where authorisation is asked
//	acl_cache.go      what a connection was allowed before
//	user_groups.go    the groups in a client's token, and which group gave an access
//	incomplete_groups.go  the users whose token has no complete list of groups
//	user_stats.go     which user a connection or a failed login counts for
//	audited.go        what the audit log hears of changes
//	console_tokens.go the tokens of the console's single sign-on
//	console_users.go  users of the console: their passwords and connections
//	admin_auth.go     who may read what the admin listener shows
//	produce_batch.go  one batch of a produce request: the facts for producer.Decide, and the response
//	throttle.go       what requests cost of their clients' quotas
//	refused_clients.go  who is refused for a protocol version or by the ACLs, for the doctor and `group describe`
//	complaints.go     what clients were refused for, in the log
//	in_order.go       batches of idempotent producers that were refused for now
//	produce_txn.go    transactional batches, and their verification
//	produce_verify.go  produce requests that wait for a verification, and InitProducerId, in their order
//	login.go          who has logged in, and what others may ask
//	older.go          error codes for old versions of requests
//	group_call.go     requests that package groupsvc answers
//	share_call.go     requests that package sharepartitionsvc answers
//	unsent.go    memory of finished replies that stand in line
//	report.go    the routes of the admin listener, through the Kafka listener
//	charts.go    the recent traffic of a topic or lag of a group
//	compact.go   compaction on request, and estimates of it
//	go_on.go          leading on without records that no replica has
//	undelete.go       undeleting and purging deleted topics
//	deleted_use.go    deleted topics that clients still ask for
//	intents.go        an operator asks for a drain, a decommission or a balance
//	accept_losses.go  an operator accepts entries of the loss ledger
//	weak_durability.go  logs warnings of topics with too few copies
//	transactions.go   whether the cluster has them, and what it says if not
//	txn_call.go       requests that package txnsvc answers
//	produce_drops.go  what the book of signs hears of batches
//	schemas.go        calls of the schema registry, and their rights
//	drops_call.go     calls about it
//	erasure_call.go   the calls of `topic erase`
//	acks.go           acks.policy
//	removed_settings.go  removed topic settings that still keep records
//	retention_groups.go  what retention.groups changes for clients
//	truncated_logs.go  offsets whose log may have lost records
//	group_history.go  why groups have rebalanced, and which of their requests were refused
//	group_access.go   the ACLs and quotas of a group's consumers
//	missed.go         what groups have missed
//	configs.go        what changes of settings have in common
//	log_level.go      the level of the broker's log
//	delegation_tokens.go  keys 38 to 41, refused
//	session.go        fetch sessions (KIP-227)
//	fetch_notifications.go  how they hear of what has changed
//	fetch_evicted.go  how a fetch waits for evicted records, and sends them
//	fetch_nearest.go  which replica a consumer with a rack reads from
//	fetch_redirections.go  when a consumer that ignores redirections is served
//	metadata_dead.go     which fenced brokers Metadata still lists
//	metadata_listing.go  the topics of a reply to Metadata, encoded by hand
//	metadata_missing.go  which clients ask for topics that do not exist
//	metadata_shared.go   the memory of large ones, which clients share
//	fetch_reply.go    replies of Fetch, encoded by hand
//	isolated.go       how a broker without contact with the controller makes clients ask another
//	hints.go          who leads what somebody asked us for (KIP-951)
//	NN_*.go           one API each
//	archive.go  calls about backups and restores
//	offset_deletion.go  what the requests share that delete offsets of groups
//	links.go          calls about links to other clusters
package api
