package mirrorcall

import (
	"time"

	"holdfast/internal/copying/source"
)

// The causes of trouble with schemas. With all but the last, records may name an id that nothing resolves here.
const (
	SchemasUnread  source.Cause = "schemas-unread"  // a registry, there or here, has not answered, or has refused
	SchemasHidden  source.Cause = "schemas-hidden"  // from the link's user
	SchemasRefused source.Cause = "schemas-refused" // an id has another meaning here, a rule set or a context, or is invalid
	SubjectsDiffer source.Cause = "subjects-differ" // a subject has other versions here; their ids were copied
)

// RegistryState says whether a link has a schema registry to follow.
type RegistryState string

// The states.
const (
	RegistryUnknown  RegistryState = "unknown" // it has not answered this controller
	RegistryNone     RegistryState = "none"    // the source has none, and the link names none
	RegistryOff      RegistryState = "off"     // by the link's settings
	RegistryFollowed RegistryState = "followed"
)

// SchemasCall waits for a copy that began no longer ago than Within.
type SchemasCall struct {
	Within time.Duration `json:"within_ns"`
}

// Schemas is what the last copy of a link's schemas has found.
type Schemas struct {
	State RegistryState `json:"state"`
	URL   string        `json:"url,omitzero"` // empty: the registry is in the source's brokers
	// IDs counts those that the source has told.
	IDs int `json:"ids"`
	// Read is how long ago the last copy began that got all answers, or Never.
	Read time.Duration `json:"read_ns"`
	// Failing is how long copies have had the trouble SchemasUnread.
	Failing time.Duration `json:"failing_ns,omitzero"`
	// Troubles has the first few of each cause, in the order of the causes above.
	Troubles []source.Error `json:"troubles,omitzero"`
}

// Gap is the first trouble by which an id may be missing, or nil.
func (s Schemas) Gap() *source.Error {
	if len(s.Troubles) == 0 || !IsSchemaGap(s.Troubles[0].Cause) {
		return nil
	}
	return &s.Troubles[0]
}

// IsSchemaGap reports whether an id may be missing for that cause.
func IsSchemaGap(c source.Cause) bool {
	return c == SchemasUnread || c == SchemasHidden || c == SchemasRefused
}
