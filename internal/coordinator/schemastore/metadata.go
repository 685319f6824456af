package schemastore

import (
	"encoding/json"
	"errors"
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

// withoutVersionNumber removes the property in which Confluent's registry records the number of a version. The
// property would be wrong in a later version.
func withoutVersionNumber(metadata json.RawMessage) json.RawMessage {
	const property = "confluent:version"
	var parts, properties map[string]json.RawMessage
	if json.Unmarshal(metadata, &parts) != nil || json.Unmarshal(parts["properties"], &properties) != nil || properties[property] == nil {
		return metadata
	}
	delete(properties, property)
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
