package protofile

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile/linker"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
)

// Imports returns the text of an imported .proto file. If the file is unknown, the error wraps fs.ErrNotExist.
type Imports func(name string) (string, error)

// Linked is a .proto file whose names are resolved, together with all of its imports. It is immutable.
type Linked struct {
	Root       protoreflect.FileDescriptor
	Files      *protoregistry.Files // Files contains Root and all imported files.
	needsPrint bool
	dashed     dashedPackages
}

// Link parses and links a .proto file for decoding records, and tolerates errors that do not affect decoding. If
// `imports` supplies its own version of a built-in file, that version is used as long as it links. The
// StandardFiles are never replaced.
func Link(name, text string, imports Imports) (Linked, error) {
	hasOwnVersion := false
	linked, err := link(name, text, lax, func(name string) (string, error) {
		text, err := imports(name)
		hasOwnVersion = hasOwnVersion || err == nil && IsBuiltIn(name)
		return text, err
	})
	if err == nil || !hasOwnVersion {
		return linked, err
	}
	return link(name, text, lax, func(name string) (string, error) {
		if IsBuiltIn(name) {
			return "", fs.ErrNotExist
		}
		return imports(name)
	})
}

func link(name, text string, r strictness, imports Imports) (_ Linked, err error) {
	defer recoverAs(&err, name+" cannot be parsed")
	l := loader{root: name, imports: imports, files: &protoregistry.Files{}, begun: map[string]bool{}, finished: map[string]loaded{}}
	l.dashed = dashedPackages{}
	return l.compile(name, text, r)
}

// recoverAs is deferred to turn a panic in a Protobuf library into an error, as the parser library's own compiler
// does.
func recoverAs(err *error, what string) {
	if p := recover(); p != nil {
		*err = fmt.Errorf("%s: %v", what, p)
	}
}

type loader struct {
	root     string
	imports  Imports
	files    *protoregistry.Files
	begun    map[string]bool
	finished map[string]loaded
	dashed   dashedPackages
	searches int64
	parts    int // parts counts the descriptor elements of the files loaded so far.
	members  int // members is the size of the largest message or enum loaded so far.
	indexed  int
}

type loaded struct {
	file linker.File
	// paths is 1 for the file itself, plus the number of import paths through its public imports. A name lookup
	// follows every one of these paths.
	paths int64
}

func (l *loader) compile(name, text string, r strictness) (Linked, error) {
	if l.begun[name] {
		return Linked{}, fmt.Errorf("%s imports itself; move what the files share into a file of its own", name)
	}
	l.begun[name] = true
	if len(l.begun) > filesMax {
		return Linked{}, fmt.Errorf("more than %d files are imported", filesMax)
	}
	d, err := parse(name, text, r)
	if err != nil {
		return Linked{}, err
	}
	size, err := checkDeclarations(d.file)
	if err != nil {
		return Linked{}, fmt.Errorf("%s: %w", name, err)
	}
	imports, err := l.loadImports(d)
	if err != nil {
		return Linked{}, err
	}
	if err := l.countSearches(d, size); err != nil {
		return Linked{}, fmt.Errorf("%s: %w", name, err)
	}
	if len(imports) > 0 && name != l.root {
		l.indexed += l.parts
		d.skipsLinker = l.indexed > indexedMax
	}
	l.parts += size.parts
	if err := d.resolve(imports); err != nil {
		return Linked{}, err
	}
	file, err := l.build(d)
	if err != nil {
		return Linked{}, fmt.Errorf("%s: %w", name, err)
	}
	if d.dashedPackage != "" {
		l.dashed[name] = d.dashedPackage
	}
	return Linked{Root: file, Files: l.files, needsPrint: d.needsPrint, dashed: l.dashed}, l.finish(file)
}

func (l *loader) loadImports(d *draft) (imports linker.Files, err error) {
	for _, name := range d.file.Dependency {
		if err := l.load(name); err != nil {
			return nil, err
		}
		if slices.Contains(imports, l.finished[name].file) {
			return nil, fmt.Errorf("%s imports %q twice", d.file.GetName(), name)
		}
		imports = append(imports, l.finished[name].file)
	}
	meta, _ := l.files.FindDescriptorByName("confluent.Meta") // The result is nil if no file defines the type.
	isMetaRenamed := meta != nil && meta.ParentFile().Path() != metaFile
	if d.strictness == strict && !isMetaRenamed && d.lacksMetaImport() {
		d.file.Dependency, d.needsPrint = append(d.file.Dependency, metaFile), true
		return l.loadImports(d)
	}
	return imports, nil
}

func (l *loader) load(name string) error {
	if _, ok := l.finished[name]; ok {
		return nil
	}
	if file := StandardFile(name); file != nil {
		return l.finish(file)
	}
	text, err := l.imports(name)
	if common, ok := commonFile(name); ok && errors.Is(err, fs.ErrNotExist) {
		text, err = common, nil
	}
	if err != nil {
		return fmt.Errorf("import %q: %w", name, err)
	}
	_, err = l.compile(name, text, lax) // Imports are linked leniently, because they were validated when they were registered.
	return err
}

func (l *loader) countSearches(d *draft, size fileStats) error {
	paths := int64(1)
	for _, name := range d.file.Dependency {
		paths += l.finished[name].paths
	}
	scopes := strings.Count(d.file.GetPackage(), ".") + 2
	l.members = max(l.members, size.members)
	l.searches += int64(size.names)*int64(scopes)*paths + int64(size.words)*int64(l.members)/membersPerSearch
	if paths > filesMax {
		return fmt.Errorf("its imports and their public imports are more than %d; use fewer public ones", filesMax)
	}
	if l.searches > searchesMax {
		return errManySearches
	}
	return nil
}

func (l *loader) build(d *draft) (protoreflect.FileDescriptor, error) {
	file, err := protodesc.NewFile(d.file, l.files)
	for _, needless := range []protoreflect.Name{"service", "default_value"} {
		if err != nil && d.strictness == lax {
			d.drop(needless)
			file, err = protodesc.NewFile(d.file, l.files)
		}
	}
	if err == nil && file.Syntax() == protoreflect.Editions {
		// Build the file a second time, because protodesc applies delimited encoding only to fields that its input
		// already marks as messages.
		return protodesc.NewFile(protodesc.ToFileDescriptorProto(file), l.files)
	}
	return file, err
}

func (l *loader) finish(file protoreflect.FileDescriptor) error {
	var imports linker.Files
	paths := int64(1)
	for imported := range all(file.Imports()) {
		// Standard files import each other, and their imports have not been loaded yet.
		if err := l.load(imported.Path()); err != nil {
			return err
		}
		imports = append(imports, l.finished[imported.Path()].file)
		if imported.IsPublic {
			paths += l.finished[imported.Path()].paths
		}
	}
	indexed, err := linker.NewFile(file, imports)
	if err != nil {
		return err
	}
	l.finished[file.Path()] = loaded{file: indexed, paths: paths}
	return l.files.RegisterFile(file)
}
