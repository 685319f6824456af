package protofile

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile/linker"
	"github.com/bufbuild/protocompile/options"
	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"

	"holdfast/internal/protocol/schema"
)

// strictness selects which errors cause a .proto file to be rejected.
type strictness int

const (
	// strict applies protoc's rules, with two exceptions for Confluent's Java library. That library writes a map as
	// a message with the option map_entry, and uses the options of confluent/meta.proto without importing the file.
	strict strictness = iota
	// lax drops invalid options, defaults and services instead of rejecting the file.
	lax
)

// draft is a parsed .proto file whose names are not resolved yet.
type draft struct {
	file       *descriptorpb.FileDescriptorProto
	tree       parser.Result // tree is the syntax tree. It is nil if the file was given as a descriptor.
	strictness strictness
	// needsPrint is true if the file must be printed as new .proto text, because protoc, and therefore many
	// clients, would not accept the original.
	needsPrint bool
	// skipsLinker is true if a lax file's names are resolved by protodesc instead of the linker. protodesc fails on
	// a field that has the same name as its type.
	skipsLinker bool
	// dashedPackage is the package as the text declares it, if that has a dash. In `file`, each dash is an underscore.
	dashedPackage string
}

func parse(name, text string, r strictness) (*draft, error) {
	raw, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		return parseText(name, text, r)
	}
	file := &descriptorpb.FileDescriptorProto{}
	if countValues(file.ProtoReflect().Descriptor(), raw, 0) > partsMax {
		return nil, fmt.Errorf("%s: %w", name, errManyParts)
	}
	if err := unmarshalFile(raw, file); err != nil {
		return nil, fmt.Errorf("%s is neither the text of a .proto file nor a descriptor: %w", name, err)
	}
	if r == strict && len(file.ProtoReflect().GetUnknown()) == len(raw) {
		return nil, fmt.Errorf("%s is neither the text of a .proto file nor a descriptor", name)
	}
	file.Name, file.SourceCodeInfo = &name, nil
	return &draft{file: file, strictness: r, needsPrint: true}, nil
}

// unmarshalFile decodes a FileDescriptorProto. Custom options stay as raw bytes, even if their extensions happen to
// be compiled into this program.
func unmarshalFile(raw []byte, file *descriptorpb.FileDescriptorProto) error {
	return proto.UnmarshalOptions{RecursionLimit: schema.DepthMax, Resolver: &protoregistry.Types{}}.Unmarshal(raw, file)
}

func parseText(name, text string, r strictness) (*draft, error) {
	if err := checkText(text); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	tree, err := parser.Parse(name, strings.NewReader(text), reporter.NewHandler(nil))
	d := &draft{strictness: r}
	if err != nil { // Only a text that does not parse is rewritten, so that no valid text changes its meaning.
		if rewritten, dashedPackage := replaceDashes(text); rewritten != text {
			d.dashedPackage = dashedPackage
			tree, err = parser.Parse(name, strings.NewReader(rewritten), reporter.NewHandler(nil))
		}
	}
	if err != nil {
		return nil, err
	}
	d.tree, err = parser.ResultFromAST(tree, false, reporter.NewHandler(nil))
	if err != nil {
		return nil, err
	}
	d.file = d.tree.FileDescriptorProto()
	d.needsPrint = d.hasOption(func(name string) bool { return name == "map_entry" })
	return d, nil
}

func (d *draft) hasOption(matches func(name string) bool) (found bool) {
	eachPart(d.file.ProtoReflect(), func(part protoreflect.Message) {
		if option, ok := part.Interface().(*descriptorpb.UninterpretedOption); ok && len(option.Name) > 0 {
			found = found || matches(option.Name[0].GetNamePart())
		}
	})
	return found
}

// lacksMetaImport reports whether the file uses Confluent's options without importing confluent/meta.proto.
func (d *draft) lacksMetaImport() bool {
	return d.file.GetPackage() != "confluent" && !slices.Contains(d.file.Dependency, metaFile) && d.hasOption(func(name string) bool {
		return strings.HasPrefix(name, "confluent.") && strings.HasSuffix(name, "_meta")
	})
}

// resolve replaces type names with full names, and interprets the options. It does nothing for a file that was
// given as a descriptor.
func (d *draft) resolve(imports linker.Files) error {
	if d.tree == nil {
		return nil
	}
	resolve := d.resolveStrictly
	if d.strictness == lax {
		resolve = d.resolveLaxly
	}
	if err := resolve(imports); err != nil {
		return err
	}
	// Copy the descriptor by encoding and decoding it. Its option values point into the syntax tree, which is a
	// hundred times larger than the text and should be freed.
	raw, err := proto.MarshalOptions{AllowPartial: true, Deterministic: true}.Marshal(d.file)
	if err != nil {
		return err
	}
	d.file, d.tree = &descriptorpb.FileDescriptorProto{}, nil
	return unmarshalFile(raw, d.file)
}

func (d *draft) resolveStrictly(imports linker.Files) error {
	errs := reporter.NewHandler(nil)
	if !d.needsPrint { // A file that will be printed again is validated later, in its printed form.
		if _, err := parser.ResultFromAST(d.tree.AST(), true, errs); err != nil {
			return err
		}
	}
	linked, err := linker.Link(d.tree, imports, nil, errs)
	if err != nil {
		return err
	}
	if _, err := options.InterpretOptions(linked, errs); err != nil {
		return err
	}
	return linked.ValidateOptions(errs, &linker.Symbols{})
}

// resolveLaxly resolves as many names and options as possible, and drops the options that remain. protodesc later
// checks everything that decoding depends on.
func (d *draft) resolveLaxly(imports linker.Files) error {
	defer d.drop("uninterpreted_option")
	if !d.skipsLinker && d.linkLaxly(imports) == nil {
		return nil
	}
	_, err := options.InterpretUnlinkedOptions(d.tree)
	return err
}

func (d *draft) linkLaxly(imports linker.Files) error {
	faults := 0
	carryOn := reporter.NewReporter(func(fault reporter.ErrorWithPos) error {
		faults++
		if faults > linkErrorsMax {
			return fault
		}
		return nil
	}, nil)
	linked, err := linker.Link(d.tree, imports, nil, reporter.NewHandler(carryOn))
	if linked == nil {
		return err
	}
	_, err = options.InterpretOptionsLenient(linked)
	return err
}

// drop clears the named field in every element of the file descriptor that has such a field.
func (d *draft) drop(name protoreflect.Name) {
	eachPart(d.file.ProtoReflect(), func(part protoreflect.Message) {
		if field := part.Descriptor().Fields().ByName(name); field != nil {
			part.Clear(field)
		}
	})
}
