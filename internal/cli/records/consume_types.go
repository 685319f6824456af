package records

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/internal/ops/decode"
	"holdfast/internal/ops/decode/protobuf"
	"holdfast/internal/ops/failure"
)

// decodeOptions holds the flags that control how keys and values are decoded.
type decodeOptions struct {
	on                  bool
	longsAsStrings      bool
	proto               string
	protoPaths          []string
	message, keyMessage string
	keyType, valueType  string
}

func (a *app) decodeFlags(cmd *cobra.Command, o *decodeOptions) {
	f, numbers := cmd.Flags(), strings.Join(decode.NumberTypes(), ", ")
	f.BoolVar(&o.on, "decode", false, "show keys and values that have a schema id as JSON")
	f.BoolVar(&o.longsAsStrings, "longs-as-strings", false, "decode, and print longs as strings, which jq and JavaScript do not round")
	f.StringVar(&a.SchemaRegistry, "schema-registry", "", "decode with this URL's registry, not the cluster's (HOLDFAST_SCHEMA_REGISTRY)")
	f.StringVar(&o.proto, "proto", "", "decode values as Protobuf with this .proto file, without a registry")
	f.StringArrayVarP(&o.protoPaths, "proto-path", "I", nil, "directory with the imports of --proto, before its own; may be repeated")
	f.StringVar(&o.message, "message", "", "message of --proto that values are; not needed if the file has only one")
	f.StringVar(&o.keyMessage, "key-message", "", "message of --proto that keys are")
	f.StringVar(&o.keyType, "key-type", "", "decode keys as Kafka's serializers write numbers: "+numbers)
	f.StringVar(&o.valueType, "value-type", "", "decode values as numbers, like --key-type")
	for _, name := range []string{"key-type", "value-type"} {
		a.CompleteFlag(cmd, name, cobra.FixedCompletions(decode.NumberTypes(), cobra.ShellCompDirectiveNoFileComp))
	}
	cmd.MarkFlagsMutuallyExclusive("key-type", "key-message")
	cmd.MarkFlagsMutuallyExclusive("value-type", "message")
}

// enabled reports whether decoding is on. --longs-as-strings, --proto, --key-type and --value-type imply --decode.
func (o decodeOptions) enabled() bool {
	return o.on || o.longsAsStrings || o.proto != "" || o.keyType != "" || o.valueType != ""
}

func (o decodeOptions) check(metaOnly bool) error {
	switch {
	case o.proto == "" && (o.message != "" || o.keyMessage != "" || len(o.protoPaths) > 0):
		return failure.Usagef("--message, --key-message and --proto-path need --proto FILE")
	case o.proto != "" && o.valueType != "" && o.keyMessage == "":
		return failure.Usagef("--proto and --value-type both say what values are; --key-message NAME uses the file for keys")
	case metaOnly && o.enabled():
		return failure.Usagef("--meta-only prints no keys and values, so there is nothing to decode")
	}
	return nil
}

// givenTypes returns the number types or Protobuf messages that the flags specify for keys and values.
func (a *app) givenTypes(o decodeOptions) (key, value decode.FixedType, err error) {
	if key, err = givenNumber("--key-type", o.keyType); err != nil {
		return key, value, err
	}
	if value, err = givenNumber("--value-type", o.valueType); err != nil || o.proto == "" {
		return key, value, err
	}
	file, err := a.compileProto(o)
	if err != nil {
		return key, value, failure.Usagef("--proto: %v", err)
	}
	if o.keyMessage != "" {
		if key, err = givenMessage("--key-message", file, o.keyMessage); err != nil || o.message == "" {
			return key, value, err
		}
	}
	value, err = givenMessage("--message", file, o.message)
	return key, value, err
}

func givenNumber(flag, name string) (decode.FixedType, error) {
	if name == "" {
		return decode.FixedType{}, nil
	}
	given, err := decode.AsNumber(name)
	if err != nil {
		return given, failure.Usagef("%s %s: %v", flag, name, err)
	}
	return given, nil
}

func givenMessage(flag string, file *protobuf.File, name string) (decode.FixedType, error) {
	message, err := file.Named(name)
	if err != nil {
		return decode.FixedType{}, failure.Usagef("%s: %v", flag, err)
	}
	return decode.AsMessage(message), nil
}

func (a *app) compileProto(o decodeOptions) (*protobuf.File, error) {
	text, err := a.readProto(o.proto)
	if err != nil {
		return nil, err
	}
	dirs := append(o.protoPaths[:len(o.protoPaths):len(o.protoPaths)], filepath.Dir(o.proto))
	return protobuf.Compile(o.proto, text, func(name string) (string, error) {
		if !filepath.IsLocal(name) {
			return "", errors.New("it leads out of the directories of --proto-path")
		}
		for _, dir := range dirs {
			if text, err := a.readProto(filepath.Join(dir, name)); !errors.Is(err, fs.ErrNotExist) {
				return text, err
			}
		}
		return "", fmt.Errorf("%w in %s; --proto-path DIR adds a directory", fs.ErrNotExist, strings.Join(dirs, ", "))
	})
}

func (a *app) readProto(name string) (string, error) {
	const most = 4 << 20
	text, err := a.Streams.ReadInput(name, most)
	return string(text), err
}
