package bench

import "fmt"

// Where a record is when it is acknowledged.
const (
	onDisk   = "disk"
	inMemory = "memory"
	unknown  = "unknown"
)

var meaningKeys = []string{"durability", "acks.policy", "flush.messages", "min.insync.replicas"}

// meaning is what an acknowledgement stands for. Without it, the rates of two clusters cannot be compared.
type meaning struct {
	Stored string `json:"stored"`
	Text   string `json:"text"`
}

// meaningOf goes by the topic's settings. Only Holdfast has durability, and it has flush.messages too, without effect.
func meaningOf(settings map[string]string, acks string, replicas int) meaning {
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
		return meaning{onDisk, "on the disk of " + who + " (durability=fsync)"}
	case durability == "page-cache":
		return meaning{inMemory, "in the memory of " + who + " (durability=page-cache)"}
	case durability != "" || flush == "":
		return meaning{unknown, "at " + who + "; the cluster does not tell whether on disk"}
	case flush == "1":
		return meaning{onDisk, "on the disk of " + who + ", if this is Apache Kafka (flush.messages=1)"}
	}
	return meaning{inMemory, "in the memory of " + who + ", if this is Apache Kafka (flush.messages is not 1)"}
}
