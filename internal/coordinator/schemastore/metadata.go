package schemastore

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"strconv"
	"strings"

	"holdfast/internal/protocol/schema"
)

// Metadata returns the metadata of a subject version: that of its schema, or else the metadata that the version has
// inherited. It returns nil if there is none.
func (s *State) Metadata(v schema.Version) json.RawMessage {
	if x := s.Schema(v.ID); x != nil && len(x.Metadata) > 0 {
		return x.Metadata
	}
	if v.Inherited == "" {
		return nil
	}
	return json.RawMessage(v.Inherited)
}

// MatchesMetadata reports whether a client that sends this metadata can mean the version. The client may leave out all
// metadata, or only the property versionProperty. The client may also add that property, with the version's number.
func (s *State) MatchesMetadata(v schema.Version, sent json.RawMessage) bool {
	own := s.Metadata(v)
	if len(sent) == 0 || bytes.Equal(sent, own) {
		return true
	}
	if number := versionNumberIn(sent); number != "" && number != cmp.Or(versionNumberIn(own), strconv.Itoa(int(v.Number))) {
		return false
	}
	rest := withoutVersionNumber(sent)
	return len(rest) == 0 || bytes.Equal(rest, withoutVersionNumber(own))
}

// inherit returns the metadata that a new version without metadata takes over from the subject's latest version.
func (s *State) inherit(subject string) (string, error) {
	live := s.Versions(subject, Live)
	if len(live) == 0 {
		return "", nil
	}
	metadata := withoutVersionNumber(s.Metadata(live[len(live)-1]))
	if all := (schema.Subject{Versions: s.Versions(subject, WithDeleted)}); len(metadata)+all.InheritedBytes() > schema.InheritedBytesMax {
		return "", schema.Errorf(schema.TooLarge, "the versions of subject %q may inherit %d bytes of metadata in all: send the metadata "+
			"with the schema, or delete some versions permanently", subject, schema.InheritedBytesMax)
	}
	return string(metadata), nil
}

// versionProperty is the metadata property in which Confluent's registry records the number of a version.
const versionProperty = "confluent:version"

// splitMetadata returns the top-level parts of the metadata, and its properties. Both are nil if they cannot be decoded.
func splitMetadata(metadata json.RawMessage) (parts, properties map[string]json.RawMessage) {
	if json.Unmarshal(metadata, &parts) != nil || json.Unmarshal(parts["properties"], &properties) != nil {
		return nil, nil
	}
	return parts, properties
}

// versionNumberIn returns the value of versionProperty, or "" if the metadata lacks the property.
func versionNumberIn(metadata json.RawMessage) string {
	_, properties := splitMetadata(metadata)
	return strings.Trim(string(properties[versionProperty]), `"`)
}

// withoutVersionNumber removes versionProperty, which would be wrong in a later version.
func withoutVersionNumber(metadata json.RawMessage) json.RawMessage {
	parts, properties := splitMetadata(metadata)
	if properties[versionProperty] == nil {
		return metadata
	}
	delete(properties, versionProperty)
	if parts["properties"] = encode(properties); len(properties) == 0 {
		delete(parts, "properties")
	}
	if len(parts) == 0 {
		return nil
	}
	return encode(parts)
}

// checkInherited returns an error if the versions of a merged subject have inherited metadata that this registry
// could not have written.
func checkInherited(s schema.Subject) error {
	if s.InheritedBytes() > schema.InheritedBytesMax {
		return errors.New("its versions inherit too much metadata")
	}
	for _, v := range s.Versions {
		if v.Inherited != "" && !(strings.HasPrefix(v.Inherited, "{") && json.Valid([]byte(v.Inherited))) {
			return errors.New("the inherited metadata of a version is not a JSON object")
		}
	}
	return nil
}
