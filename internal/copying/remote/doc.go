// Package remote is a source that speaks Kafka's protocol: Apache Kafka, Holdfast, Redpanda, or any service with Fetch 4.
//
// It sends raw requests through franz-go, and none that changes anything. It never asks for a topic to be created.
//
//	client.go   connections, logins, and the causes of errors
//	cluster.go  topics, their settings, offsets and sizes
//	groups.go   groups and their offsets
//	group_settings.go their settings
//	access.go   ACLs, users and quotas
//	reader.go   fetches from one broker, in a session
//	schemas.go  its schema registry, in its brokers or at a URL
//	shares.go   share groups, and their start offsets
package remote
