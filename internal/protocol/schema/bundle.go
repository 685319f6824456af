package schema

// Bundle is what a registry holds, or a part of it.
type Bundle struct {
	Schemas []Schema `json:"schemas,omitzero"`
	// Subjects has the global settings under the name Global.
	Subjects []Subject `json:"subjects,omitzero"`
	// Uses may leave out what the versions say.
	Uses []Use `json:"uses,omitzero"`
}

// Subject has all versions of one, in their order.
type Subject struct {
	Name     string    `json:"subject"`
	Versions []Version `json:"versions,omitzero"`
	Settings Settings  `json:"settings,omitzero"`
	// From is the id of the cluster from which a link copies it now. Only an export sets it.
	From string `json:"from,omitzero"`
}

// Use says that a subject has or had a schema, which gives its readers the right to the id.
type Use struct {
	ID      ID     `json:"id"`
	Sum     Sum    `json:"sum,omitzero"`
	Subject string `json:"subject"`
}

// The routes that other registries lack.
const (
	// ExportRoute answers GET with a Page. Its parameter after is the Next of the page before, and unless is a Revision.
	ExportRoute = "/holdfast/export"
	// MergeRoute takes a Merge by POST, and answers with Merged.
	MergeRoute = "/holdfast/merge"
	// EraseRoute, with an id behind it, takes DELETE. Its parameter reason goes into the loss ledger.
	EraseRoute = "/holdfast/ids/"
)

// Page is a part of an export. Schemas come behind all subjects, with what they refer to: so some come twice.
type Page struct {
	Bundle
	Next string `json:"next,omitzero"` // empty: this is the last one
	// Revision is another after any change.
	Revision string `json:"revision"`
	// IsUnchanged: the revision is the one that the caller has, and the page is empty.
	IsUnchanged bool `json:"unchanged,omitzero"`
	// Hidden counts what was left out, because the caller may not see it.
	Hidden int `json:"hidden,omitzero"`
}

// Manner says what a merge does to a subject that is here already. Ids are added in every manner, and never replaced.
type Manner string

// The manners.
const (
	Restoring Manner = "restore" // it stays as it is
	Extending Manner = "import"  // it gets the other's further versions, deletions and settings
	// Following is Extending. Besides, a subject that the link has brought becomes what the source has; what that lacks is soft-deleted.
	Following Manner = "follow"
)

// Merge adds a bundle, with its sums, in which each schema comes behind those that it refers to.
type Merge struct {
	Bundle
	Manner Manner `json:"manner"`
	Link   string `json:"link,omitzero"` // of Following
	// IsDry changes nothing. It does not look for what is Incomplete, since earlier parts were not added either.
	IsDry bool `json:"dry,omitzero"`
}

// Merged counts what a merge has changed. All that no obstacle names is here now.
type Merged struct {
	Schemas   int        `json:"schemas"`
	Subjects  int        `json:"subjects"`
	Obstacles []Obstacle `json:"obstacles,omitzero"`
}

// Obstacle is a schema, or else a subject, that was not taken. Only one with an ID keeps records from being read.
type Obstacle struct {
	Cause   Cause  `json:"cause"`
	ID      ID     `json:"id,omitzero"`
	Subject string `json:"subject,omitzero"`
	Text    string `json:"text"` // a whole sentence
}

// Cause is why something was not taken.
type Cause string

// The causes.
const (
	OtherMeaning Cause = "other-meaning" // the id or the GUID stands for another schema here
	OtherVersion Cause = "other-version" // the subject has other versions here
	Incomplete   Cause = "incomplete"    // it needs a schema that is not here
	Unsupported  Cause = "unsupported"   // it is invalid or too large, or has a rule set or a context
)
