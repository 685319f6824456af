package healthcheck

import (
	"holdfast/internal/cluster/finding"
	"holdfast/internal/protocol/kafka"
)

// SchemaRegistry checks the schema registry on the broker that leads __schemas. `held` is the size of the stored
// schemas and `most` is the limit, both in bytes. `most` is 0 on other brokers.
func SchemaRegistry(isUnloaded bool, held, most int64) (c finding.Finding) {
	switch {
	case isUnloaded:
		c = finding.SchemasUnloaded.New(
			kafka.SchemasTopic + " is not loaded, so the schema registry does not answer; if this stays, the broker's log says why")
	case held > most/10*9:
		c = finding.SchemaMemory.Newf("schemas take %d MiB; at %d MiB, new ones will be refused. Deleting frees almost nothing. "+
			"`holdfast schema erase --subject SUBJECT --dry-run` lists the ids that can be erased, whose records would become "+
			"unreadable", held>>20, most>>20)
	}
	return c
}
