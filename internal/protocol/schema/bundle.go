package schema

// Bundle holds all or some of the contents of a schema registry, for export and import.
type Bundle struct {
	Schemas []Schema `json:"schemas,omitzero"`
	// Subjects lists the subjects. The registry's global settings appear as a subject with the name Global.
	Subjects []Subject `json:"subjects,omitzero"`
	// Uses lists which subjects have used which schemas. It may omit the pairs that already follow from the
	// subjects' versions.
	Uses []Use `json:"uses,omitzero"`
}

// Subject is a registry subject with its settings and all of its versions, in ascending order.
type Subject struct {
	Name     string    `json:"subject"`
	Versions []Version `json:"versions,omitzero"`
	Settings Settings  `json:"settings,omitzero"`
	// From is the id of the source cluster from which a mirror link currently copies the subject. It is set only in
	// an export.
	From string `json:"from,omitzero"`
}

// InheritedBytes returns the size of the metadata that the subject's versions have inherited.
func (s Subject) InheritedBytes() (n int) {
	for _, v := range s.Versions {
		n += len(v.Inherited)
	}
	return n
}

// Use records that a subject has or once had a schema. A principal that may read the subject may therefore fetch
// the schema by id.
type Use struct {
	ID      ID     `json:"id"`
	Sum     Sum    `json:"sum,omitzero"`
	Subject string `json:"subject"`
}

// The HTTP routes that only Holdfast's schema registry has.
const (
	// ExportRoute answers a GET with a Page. The query parameter `after` takes the previous page's Next. The
	// parameter `unless` takes a Revision, and gives an empty page if the registry is still at that revision.
	ExportRoute = "/holdfast/export"
	// MergeRoute accepts a Merge in a POST, and responds with a MergeResult.
	MergeRoute = "/holdfast/merge"
	// EraseRoute, followed by schema ids with commas between them, accepts a DELETE that erases the schemas. The query
	// parameter `reason` is recorded in the loss ledger, the cluster's list of destructive changes.
	EraseRoute = "/holdfast/ids/"
)

// Page is one page of a registry export. Schemas are exported after all subjects, each together with the schemas it
// references, so a schema can appear twice.
type Page struct {
	Bundle
	Next string `json:"next,omitzero"` // Next is the cursor for the next page. It is empty on the last page.
	// Revision identifies the registry's state. It differs after any change to the registry.
	Revision string `json:"revision"`
	// IsUnchanged is true if the registry is still at the revision that the caller has sent. The page is then
	// empty.
	IsUnchanged bool `json:"unchanged,omitzero"`
	// Hidden counts the entries that were left out because the caller is not authorized to see them.
	Hidden int `json:"hidden,omitzero"`
}

// MergeMode selects what a merge does to a subject that already exists in this registry. In every mode, new schema
// ids are added and existing ids are never replaced.
type MergeMode string

// The merge modes.
const (
	MergeRestore MergeMode = "restore" // MergeRestore leaves an existing subject unchanged.
	// MergeImport adds the source's additional versions, deletions and settings to an existing subject.
	MergeImport MergeMode = "import"
	// MergeFollow works like MergeImport. In addition, a subject that the mirror link has copied is made equal to
	// the source's subject, and versions that the source lacks are soft-deleted.
	MergeFollow MergeMode = "follow"
)

// Merge is a request to add a bundle to the registry. The bundle's sums must be filled in, and each schema must
// come after the schemas that it references.
type Merge struct {
	Bundle
	Mode MergeMode `json:"manner"`
	Link string    `json:"link,omitzero"` // Link names the mirror link in a MergeFollow merge.
	// IsDryRun makes the merge change nothing. A dry run does not report Incomplete obstacles, because the earlier
	// parts of the same import were not added either.
	IsDryRun bool `json:"dry,omitzero"`
}

// MergeResult counts the schemas and subjects that a merge has changed. Everything in the bundle that is not listed
// in Obstacles is in the registry afterwards.
type MergeResult struct {
	Schemas   int        `json:"schemas"`
	Subjects  int        `json:"subjects"`
	Obstacles []Obstacle `json:"obstacles,omitzero"`
}

// Obstacle describes a schema or a subject that could not be merged. Only an obstacle with an ID, which concerns a
// schema, prevents records from being decoded.
type Obstacle struct {
	Cause   Cause  `json:"cause"`
	ID      ID     `json:"id,omitzero"`
	Subject string `json:"subject,omitzero"`
	Text    string `json:"text"` // Text explains the obstacle in a full sentence.
}

// Cause is the reason why a schema or subject could not be merged.
type Cause string

// The reasons why a schema or subject could not be merged.
const (
	// IDConflict means that the id or the GUID belongs to a different schema in this registry.
	IDConflict      Cause = "other-meaning"
	VersionConflict Cause = "other-version" // VersionConflict means that the subject has different versions in this registry.
	Incomplete      Cause = "incomplete"    // Incomplete means that the schema or subject needs a schema that this registry lacks.
	// Unsupported means that the schema or subject is invalid, is too large, or uses a rule set or a context.
	Unsupported Cause = "unsupported"
)
