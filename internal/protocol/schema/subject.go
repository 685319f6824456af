package schema

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// The bounds of a subject.
const (
	SubjectBytesMax = 512
	VersionsMax     = 10_000
)

// Global stands in the place of a subject for the settings of the whole registry.
const Global = ""

// Latest stands in the place of a version for the newest one.
const Latest int32 = -1

// CheckSubject refuses a name that no URL can carry, or that names a context.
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

// TopicOf is the topic whose ACLs hold for a subject.
func TopicOf(subject string) string {
	if topic, is := strings.CutSuffix(subject, "-value"); is {
		return topic
	}
	return strings.TrimSuffix(subject, "-key")
}

// Version is one schema of a subject.
type Version struct {
	Number    int32 `json:"version"`
	ID        ID    `json:"id"`
	Sum       Sum   `json:"sum,omitzero"`
	IsDeleted bool  `json:"deleted,omitzero"` // softly
}

// Level says which versions of a subject must be able to read each other's records.
type Level string

// The levels. Backward: a new version reads the one before it. Forward: that reads the new one.
const (
	None               Level = "NONE"
	Backward           Level = "BACKWARD"
	BackwardTransitive Level = "BACKWARD_TRANSITIVE"
	Forward            Level = "FORWARD"
	ForwardTransitive  Level = "FORWARD_TRANSITIVE"
	Full               Level = "FULL"
	FullTransitive     Level = "FULL_TRANSITIVE"
)

// Levels lists them.
func Levels() []Level {
	return []Level{None, Backward, BackwardTransitive, Forward, ForwardTransitive, Full, FullTransitive}
}

// IsBackward reports whether a new version must read older ones.
func (l Level) IsBackward() bool { return l != None && l != Forward && l != ForwardTransitive }

// IsForward reports whether older versions must read a new one.
func (l Level) IsForward() bool { return l != None && l != Backward && l != BackwardTransitive }

// IsTransitive reports whether all older versions count, and not only the last.
func (l Level) IsTransitive() bool {
	return l == BackwardTransitive || l == ForwardTransitive || l == FullTransitive
}

// Policy says how JSON Schemas are compared.
type Policy string

// The policies; see Comparison.IsLenient.
const (
	Strict  Policy = "STRICT"
	Lenient Policy = "LENIENT"
)

// Mode says which changes a subject takes.
type Mode string

// The modes.
const (
	ReadWrite        Mode = "READWRITE"
	ReadOnly         Mode = "READONLY"
	ReadOnlyOverride Mode = "READONLY_OVERRIDE" // as the global mode, it outranks those of subjects
	Importing        Mode = "IMPORT"            // schemas come with their ids, and are not compared
)

// Config is what the route /config shows. What is not set is empty.
type Config struct {
	Level  Level  `json:"compatibilityLevel,omitzero"`
	Policy Policy `json:"compatibilityPolicy,omitzero"`
	// Normalize is kept for tools that read it back. It changes nothing.
	Normalize bool `json:"normalize,omitzero"`
}

// Settings are those of one subject, or the global ones. What is not set is empty.
type Settings struct {
	Config
	Mode Mode `json:"mode,omitzero"`
	// Link is the one that has copied the subject from its source.
	Link string `json:"link,omitzero"`
}

// Check refuses unknown values.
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
