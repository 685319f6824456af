package schema

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// The limits on the length of a subject's name and on its number of versions.
const (
	SubjectBytesMax = 512
	VersionsMax     = 10_000
)

// InheritedBytesMax limits the inherited metadata of all versions of a subject together, because a subject is copied to
// another registry in one request.
const InheritedBytesMax = 1 << 20

// Global is the pseudo subject name that selects the settings of the whole registry.
const Global = ""

// Latest is the pseudo version number that selects a subject's newest version.
const Latest int32 = -1

// CheckSubject returns an error if the subject name cannot be used in a URL, or if it names a Confluent schema
// context.
func CheckSubject(name string) error {
	switch {
	case name == "" || name == "." || name == ".." || len(name) > SubjectBytesMax:
		return Errorf(InvalidSubject, "a subject has a name of 1 to %d bytes, other than . and ..", SubjectBytesMax)
	case !utf8.ValidString(name) || strings.ContainsFunc(name, unicode.IsControl):
		return Errorf(InvalidSubject, "the subject %q has a control character, or is not UTF-8", name)
	case strings.HasPrefix(name, ":."):
		return Errorf(InvalidSubject, "the subject %q names a context, and this registry has only the default one", name)
	}
	return nil
}

// TopicOf returns the topic whose ACLs apply to a subject: the subject's name without the suffix "-value" or
// "-key".
func TopicOf(subject string) string {
	if topic, is := strings.CutSuffix(subject, "-value"); is {
		return topic
	}
	return strings.TrimSuffix(subject, "-key")
}

// Version is one numbered version of a subject, and identifies that version's schema.
type Version struct {
	Number    int32 `json:"version"`
	ID        ID    `json:"id"`
	Sum       Sum   `json:"sum,omitzero"`
	IsDeleted bool  `json:"deleted,omitzero"` // IsDeleted is true if the version is soft-deleted.
	// Inherited is the metadata, as a JSON object, that a version without metadata of its own has taken over from the
	// version before it. It is no part of the schema, so the id does not depend on the subject's history.
	Inherited string `json:"inherited,omitzero"`
}

// Level is a compatibility level. It determines which versions of a subject must be able to read each other's
// records.
type Level string

// The compatibility levels. BACKWARD requires the new version to read records of the previous version. FORWARD
// requires the previous version to read records of the new version.
const (
	None               Level = "NONE"
	Backward           Level = "BACKWARD"
	BackwardTransitive Level = "BACKWARD_TRANSITIVE"
	Forward            Level = "FORWARD"
	ForwardTransitive  Level = "FORWARD_TRANSITIVE"
	Full               Level = "FULL"
	FullTransitive     Level = "FULL_TRANSITIVE"
)

// Levels returns all compatibility levels.
func Levels() []Level {
	return []Level{None, Backward, BackwardTransitive, Forward, ForwardTransitive, Full, FullTransitive}
}

// IsBackward reports whether a new schema version must be able to read records of older versions.
func (l Level) IsBackward() bool { return l != None && l != Forward && l != ForwardTransitive }

// IsForward reports whether older schema versions must be able to read records of a new version.
func (l Level) IsForward() bool { return l != None && l != Backward && l != BackwardTransitive }

// IsTransitive reports whether a new schema is checked against all older versions, instead of only the latest.
func (l Level) IsTransitive() bool {
	return l == BackwardTransitive || l == ForwardTransitive || l == FullTransitive
}

// Policy selects strict or lenient compatibility checks for JSON Schemas.
type Policy string

// The compatibility policies for JSON Schemas. Comparison.IsLenient describes the difference.
const (
	Strict  Policy = "STRICT"
	Lenient Policy = "LENIENT"
)

// Mode determines which changes a subject accepts, such as none (READONLY).
type Mode string

// The modes of a subject or of the whole registry.
const (
	ReadWrite Mode = "READWRITE"
	ReadOnly  Mode = "READONLY"
	// As the global mode, ReadOnlyOverride takes precedence over the modes of individual subjects.
	ReadOnlyOverride Mode = "READONLY_OVERRIDE"
	// In the mode Importing, clients supply schema ids, and compatibility is not checked.
	Importing Mode = "IMPORT"
)

// Config holds the settings of the registry's /config route. A setting that is not set has its zero value.
type Config struct {
	Level  Level  `json:"compatibilityLevel,omitzero"`
	Policy Policy `json:"compatibilityPolicy,omitzero"`
	// Normalize has no effect. It is stored only for tools that read the setting back.
	Normalize bool `json:"normalize,omitzero"`
}

// Settings holds the settings of one subject, or the global settings. A setting that is not set has its zero value.
type Settings struct {
	Config
	Mode Mode `json:"mode,omitzero"`
	// Link names the mirror link that has copied the subject from a source cluster.
	Link string `json:"link,omitzero"`
}

// Check returns an error if the compatibility level, the policy or the mode has an unknown value.
func (s Settings) Check() error {
	switch {
	case s.Level != "" && !slices.Contains(Levels(), s.Level):
		return Errorf(InvalidLevel, "Invalid compatibility level %.40q: expected one of %v", s.Level, Levels())
	case !slices.Contains([]Policy{"", Strict, Lenient}, s.Policy):
		return Errorf(InvalidLevel, "Invalid compatibility policy %.40q: expected STRICT or LENIENT", s.Policy)
	case !slices.Contains([]Mode{"", ReadWrite, ReadOnly, ReadOnlyOverride, Importing}, s.Mode):
		return Errorf(InvalidMode, "Invalid mode %.40q: expected READWRITE, READONLY, READONLY_OVERRIDE or IMPORT", s.Mode)
	}
	return nil
}
