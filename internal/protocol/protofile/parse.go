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

// rigor says what is held against a file.
type rigor int

const (
	// strict is protoc's rules, but for two habits of Confluent's Java library: it spells a map out as a message with the option
	// map_entry, and uses the options of confluent/meta.proto without the import.
	strict rigor = iota
	// lax drops the options, defaults and services that are wrong.
	lax
)

// draft is a file whose names are not resolved yet.
type draft struct {
	file  *descriptorpb.FileDescriptorProto
	tree  parser.Result // nil for a descriptor
	rigor rigor
	// needsPrint says that protoc, and so many a client, would not take the file as it came.
	needsPrint bool
	// skipsLinker leaves the names of a lax file to protodesc, which stumbles over a field that is named like its type.
	skipsLinker bool
}

func parse(name, text string, r rigor) (*draft, error) {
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
	return &draft{file: file, rigor: r, needsPrint: true}, nil
}

// unmarshalFile leaves custom options as bytes, whatever extensions this program happens to know.
func unmarshalFile(raw []byte, file *descriptorpb.FileDescriptorProto) error {
	return proto.UnmarshalOptions{RecursionLimit: schema.DepthMax, Resolver: &protoregistry.Types{}}.Unmarshal(raw, file)
}

func parseText(name, text string, r rigor) (*draft, error) {
	if err := checkText(text); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	tree, err := parser.Parse(name, strings.NewReader(text), reporter.NewHandler(nil))
	if err != nil {
		return nil, err
	}
	d := &draft{rigor: r}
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

// lacksMetaImport reports whether the file uses Confluent's options and does not import their file.
func (d *draft) lacksMetaImport() bool {
	return d.file.GetPackage() != "confluent" && !slices.Contains(d.file.Dependency, metaFile) && d.hasOption(func(name string) bool {
		return strings.HasPrefix(name, "confluent.") && strings.HasSuffix(name, "_meta")
	})
}

// resolve gives the types of a text their full names, and its options their values.
func (d *draft) resolve(imports linker.Files) error {
	if d.tree == nil {
		return nil
	}
	resolve := d.resolveStrictly
	if d.rigor == lax {
		resolve = d.resolveLaxly
	}
	if err := resolve(imports); err != nil {
		return err
	}
	// The values of options point into the syntax tree, which has a hundred times the size of the text.
	raw, err := proto.MarshalOptions{AllowPartial: true, Deterministic: true}.Marshal(d.file)
	if err != nil {
		return err
	}
	d.file, d.tree = &descriptorpb.FileDescriptorProto{}, nil
	return unmarshalFile(raw, d.file)
}

func (d *draft) resolveStrictly(imports linker.Files) error {
	errs := reporter.NewHandler(nil)
	if !d.needsPrint { // else the print is validated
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

// resolveLaxly resolves what it can. Whatever records depend on is checked afterwards, by protodesc.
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
		if faults > faultsMax {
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

// drop clears a field in all parts of the descriptor that have it.
func (d *draft) drop(name protoreflect.Name) {
	eachPart(d.file.ProtoReflect(), func(part protoreflect.Message) {
		if field := part.Descriptor().Fields().ByName(name); field != nil {
			part.Clear(field)
		}
	})
}
