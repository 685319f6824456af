// Package mirrorclient reads a source cluster over Kafka's protocol. The source can be Apache Kafka, Holdfast,
// Redpanda, or any service that supports Fetch version 4. Package mirrorsvc uses it for links, and package
// failbacksteps to query both clusters.
//
// The package sends raw requests through franz-go. No request changes the source or asks for a topic to be
// auto-created.
//
//	client.go           connections, authentication, and the causes of errors
//	existing_client.go  a Source that uses the client of a command
//	cluster.go          topics with their configs, offsets and sizes
//	groups.go           groups and their committed offsets
//	recreated.go        the implied offsets of groups whose topics were recreated
//	group_settings.go   the configs of groups
//	access.go           ACLs, users and quotas
//	reader.go           fetching from one broker, in a fetch session
//	schemas.go          the source's schema registry, in its brokers or at a URL
//	shares.go           share groups and their start offsets
//	producers.go        the producers that have written to a topic
package mirrorclient
