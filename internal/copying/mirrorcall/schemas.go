package mirrorcall

import (
	"time"

	"holdfast/internal/copying/mirrorsource"
)

// These are the causes of problems in copying schemas. With every cause except SubjectsDiffer, records may carry a
// schema id that this cluster cannot resolve.
const (
	// SchemasUnread means that the source's registry or the local registry did not reply or refused the request.
	SchemasUnread mirrorsource.Cause = "schemas-unread"
	SchemasHidden mirrorsource.Cause = "schemas-hidden" // the source hides schemas from the link's user
	// SchemasRefused means that a schema id has another meaning locally, or that its schema uses a rule set or a
	// context, or is invalid.
	SchemasRefused mirrorsource.Cause = "schemas-refused"
	// SubjectsDiffer means that a subject has other versions locally. The schema ids were still copied.
	SubjectsDiffer mirrorsource.Cause = "subjects-differ"
)

// RegistryState says whether a link has a schema registry to copy from.
type RegistryState string

// These are the values of RegistryState.
const (
	RegistryUnknown  RegistryState = "unknown" // the registry has not replied to this controller yet
	RegistryNone     RegistryState = "none"    // the source has no registry, and the link configures none
	RegistryOff      RegistryState = "off"     // the link's settings disable schema copying
	RegistryFollowed RegistryState = "followed"
)

// SchemasCall holds the argument of AwaitSchemas, which waits for a schema copy that began at most Within ago.
type SchemasCall struct {
	Within time.Duration `json:"within_ns"`
}

// Schemas is the result of the most recent copy of a link's schemas.
type Schemas struct {
	State RegistryState `json:"state"`
	URL   string        `json:"url,omitzero"` // empty if the source's brokers serve the registry
	// IDs is the number of schema ids that the source has reported.
	IDs int `json:"ids"`
	// Read is how long ago the last schema copy began whose requests all succeeded, or Never.
	Read time.Duration `json:"read_ns"`
	// Failing is how long schema copies have been failing with SchemasUnread.
	Failing time.Duration `json:"failing_ns,omitzero"`
	// Problems holds the first few problems of each cause, in the order in which the causes are declared.
	Problems []mirrorsource.Error `json:"troubles,omitzero"`
	// OtherSettings has a sentence for each global setting of the source's registry that the link does not copy.
	OtherSettings []string `json:"other_settings,omitzero"`
}

// Gap returns the first problem because of which a schema id may be missing locally, or nil.
func (s Schemas) Gap() *mirrorsource.Error {
	if len(s.Problems) == 0 || !IsSchemaGap(s.Problems[0].Cause) {
		return nil
	}
	return &s.Problems[0]
}

// IsSchemaGap reports whether a problem with the cause c may leave a schema id missing locally.
func IsSchemaGap(c mirrorsource.Cause) bool {
	return c == SchemasUnread || c == SchemasHidden || c == SchemasRefused
}
