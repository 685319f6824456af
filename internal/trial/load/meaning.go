package load

import "fmt"

// Where a record is when it is acknowledged.
const (
	onDisk   = "disk"
	inMemory = "memory"
	unknown  = "unknown"
)

var MeaningKeys = []string{"durability", "acks.policy", "flush.messages", "min.insync.replicas"}

// Meaning is what an acknowledgement stands for. Without it, the rates of two clusters cannot be compared.
type Meaning struct {
	Stored string `json:"stored"`
	Text   string `json:"text"`
}

// MeaningOf goes by the topic's settings. Only Holdfast has durability, and it has flush.messages too, without effect.
func MeaningOf(settings map[string]string, acks string, replicas int) Meaning {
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
		return Meaning{onDisk, "on the disk of " + who + " (durability=fsync)"}
	case durability == "page-cache":
		return Meaning{inMemory, "in the memory of " + who + " (durability=page-cache)"}
	case durability != "" || flush == "":
		return Meaning{unknown, "at " + who + "; the cluster does not tell whether on disk"}
	case flush == "1":
		return Meaning{onDisk, "on the disk of " + who + ", if this is Apache Kafka (flush.messages=1)"}
	}
	return Meaning{inMemory, "in the memory of " + who + ", if this is Apache Kafka (flush.messages is not 1)"}
}
