package protofile

import (
	"regexp"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// Kafka Connect builds a package from a topic's name, so the package may have dashes, as in db-1.public.orders.
// Confluent's Java library accepts that, but the Protobuf libraries do not. Such a file is linked with underscores
// in place of the dashes.

// dashedPackages maps the name of each file whose package has a dash to that package.
type dashedPackages map[string]string

// tokenPattern matches a comment, a string, a number, or a name that may have dots and dashes.
var tokenPattern = regexp.MustCompile(`//.*|/\*(?s:.*?)\*/|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'|\d\w*|[A-Za-z_][\w.-]*`)

// rewriteNames replaces each name outside comments and strings by the result of `rewrite`. isPackage is true for the
// name in the package statement.
func rewriteNames(text string, rewrite func(name string, isPackage bool) string) string {
	previous := ""
	return tokenPattern.ReplaceAllStringFunc(text, func(token string) string {
		if token[0] == '/' {
			return token
		}
		isPackage := previous == "package"
		if previous = token; token[0] < 'A' {
			return token
		}
		return rewrite(token, isPackage)
	})
}

// replaceDashes replaces the dashes in the package, and in the qualifiers of type names, by underscores. It also
// returns the package if that had a dash. Every token keeps its position, so errors point into the original text.
func replaceDashes(text string) (rewritten, dashedPackage string) {
	rewritten = rewriteNames(text, func(name string, isPackage bool) string {
		if isPackage && strings.Contains(name, "-") {
			dashedPackage = name
			return withUnderscores(name)
		}
		end := strings.LastIndexByte(name, '.') + 1
		return withUnderscores(name[:end]) + name[end:]
	})
	return rewritten, dashedPackage
}

func withUnderscores(name string) string { return strings.ReplaceAll(name, "-", "_") }

// restore puts the dashes back into printed text.
func (d dashedPackages) restore(text string) string {
	if len(d) == 0 {
		return text
	}
	declared := map[string]string{}
	for _, name := range d {
		declared[withUnderscores(name)] = max(declared[withUnderscores(name)], name)
	}
	return rewriteNames(text, func(name string, isPackage bool) string {
		if isPackage && d[rootName] == "" {
			return name
		}
		if isPackage {
			return d[rootName]
		}
		for end := strings.LastIndexByte(name, '.'); end > 0; end = strings.LastIndexByte(name[:end], '.') {
			if dashed, ok := declared[name[:end]]; ok {
				return dashed + name[end:]
			}
		}
		return name
	})
}

// declaredPackage returns the package of the root file as its text declares it, with any dashes.
func (l Linked) declaredPackage() protoreflect.FullName {
	if dashed, ok := l.dashed[l.Root.Path()]; ok {
		return protoreflect.FullName(dashed)
	}
	return l.Root.Package()
}

func (l Linked) importsDashedPackage() bool {
	for file := range l.dashed {
		if file != l.Root.Path() {
			return true
		}
	}
	return false
}
