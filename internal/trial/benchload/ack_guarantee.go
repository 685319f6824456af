package benchload

import "fmt"

// These values say where a record is stored at the moment it is acknowledged.
const (
	onDisk   = "disk"
	inMemory = "memory"
	unknown  = "unknown"
)

var GuaranteeKeys = []string{"durability", "acks.policy", "flush.messages", "min.insync.replicas"}

// AckGuarantee describes the durability that an acknowledgement implies. The throughput of two clusters cannot be
// compared without it.
type AckGuarantee struct {
	Stored string `json:"stored"`
	Text   string `json:"text"`
}

// AckGuaranteeOf derives the durability of an acknowledgement from the topic's settings. The durability setting
// takes precedence: only Holdfast has it, and Holdfast ignores flush.messages.
func AckGuaranteeOf(settings map[string]string, acks string, replicas int) AckGuarantee {
	who := "the leader alone"
	if replicas == 1 {
		who = "the only replica"
	} else if acks == "all" || settings["acks.policy"] == "upgrade" {
		who = "every in-sync replica"
		if least := settings["min.insync.replicas"]; least != "" {
			who += fmt.Sprintf(", at least %s of %d", least, replicas)
		}
		if acks != "all" {
			who += ", because acks.policy=upgrade treats acks=1 as acks=all"
		}
	}
	switch durability, flush := settings["durability"], settings["flush.messages"]; {
	case durability == "fsync":
		return AckGuarantee{onDisk, "on the disk of " + who + " (durability=fsync)"}
	case durability == "page-cache":
		return AckGuarantee{inMemory, "in the memory of " + who + " (durability=page-cache)"}
	case durability != "" || flush == "":
		return AckGuarantee{unknown, "at " + who + "; the cluster does not tell whether on disk"}
	case flush == "1":
		return AckGuarantee{onDisk, "on the disk of " + who + ", if this is Apache Kafka (flush.messages=1)"}
	}
	return AckGuarantee{inMemory, "in the memory of " + who + ", if this is Apache Kafka (flush.messages is not 1)"}
}
