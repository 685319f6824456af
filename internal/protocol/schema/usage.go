package schema

// These routes of Holdfast's own show what takes the registry's memory.
const (
	// SizesRoute answers a GET with a SubjectSize for each subject that the caller may describe, largest first.
	SizesRoute = "/holdfast/sizes"
	// StoredIDsRoute, followed by a subject, answers a GET with a StoredID for each schema that the subject has or had.
	StoredIDsRoute = "/holdfast/stored-ids/"
)

// EraseIDsMax is the most ids that one request to EraseRoute may name.
const EraseIDsMax = 1000

// SubjectSize is the memory of the schemas that a subject has or once had.
type SubjectSize struct {
	Subject string `json:"subject"`
	Bytes   int64  `json:"bytes"`
}

// StoredID is one schema that a subject has or once had.
type StoredID struct {
	ID    ID          `json:"id"`
	Bytes int64       `json:"bytes"`
	Kept  KeptBecause `json:"kept,omitzero"` // Kept is empty if the schema can be erased.
}

// KeptBecause says why a schema is not erased together with the other schemas of its subject.
type KeptBecause string

// These are the reasons for keeping a schema.
const (
	KeptVersion    KeptBecause = "version"    // A version that is not permanently deleted has the schema.
	KeptShared     KeptBecause = "shared"     // Another subject has or had the schema, so its records may need it.
	KeptReferenced KeptBecause = "referenced" // A schema that is kept refers to it.
)
