package kafka

// MetadataTopic is the name that the metadata log has on the wire and, with a
// partition, in a data directory. No topic of a user may have it.
const MetadataTopic = "__cluster_metadata"

// MetadataTopicID is the id that Kafka reserves for the metadata log.
func MetadataTopicID() TopicID { return TopicID{15: 1} }
