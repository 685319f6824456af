package jsonkeys

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// program is the type-checked source of several packages.
type program struct {
	fset     *token.FileSet
	info     *types.Info
	files    []*ast.File
	packages map[string]*types.Package // by import path; only the packages that were checked from source
	compiled types.Importer            // the standard library and other modules
}

// Import implements types.Importer.
func (p *program) Import(path string) (*types.Package, error) {
	if pkg := p.packages[path]; pkg != nil {
		return pkg, nil
	}
	return p.compiled.Import(path)
}

// owns reports whether the object is declared in a package that was checked from source.
func (p *program) owns(object types.Object) bool {
	return object.Pkg() != nil && p.packages[object.Pkg().Path()] != nil
}

// listedPackage is a package as go list prints it.
type listedPackage struct {
	ImportPath, Dir, Export string
	GoFiles                 []string
}

// goList runs go list in dir.
func goList(dir string, arguments ...string) (packages []listedPackage, err error) {
	list := exec.Command("go", append([]string{"list"}, arguments...)...)
	list.Dir, list.Stderr = dir, os.Stderr
	printed, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("run go list in %s: %w", dir, err)
	}
	for decoder := json.NewDecoder(bytes.NewReader(printed)); decoder.More(); {
		var pkg listedPackage
		if err := decoder.Decode(&pkg); err != nil {
			return nil, fmt.Errorf("read the output of go list: %w", err)
		}
		packages = append(packages, pkg)
	}
	return packages, nil
}

// load type-checks the package in dir, and every package of this module that the package imports. Only libraries are
// compiled for that, so a change of our code does not make the test wait for the compiler.
func load(dir string) (*program, error) {
	all, err := goList(dir, "-json=ImportPath,Dir,GoFiles", "-deps", ".") // each package follows its imports
	if err != nil {
		return nil, err
	}
	var ours []listedPackage
	exportLibraries := []string{"-json=ImportPath,Export", "-export"}
	for _, pkg := range all {
		if strings.HasPrefix(pkg.ImportPath, "holdfast/") {
			ours = append(ours, pkg)
		} else {
			exportLibraries = append(exportLibraries, pkg.ImportPath)
		}
	}
	libraries, err := goList(dir, exportLibraries...)
	if err != nil {
		return nil, err
	}
	exports := map[string]string{}
	for _, pkg := range libraries {
		exports[pkg.ImportPath] = pkg.Export
	}
	p := &program{fset: token.NewFileSet(), packages: map[string]*types.Package{}, info: &types.Info{
		Types:     map[ast.Expr]types.TypeAndValue{},
		Defs:      map[*ast.Ident]types.Object{},
		Uses:      map[*ast.Ident]types.Object{},
		Instances: map[*ast.Ident]types.Instance{},
	}}
	p.compiled = importer.ForCompiler(p.fset, "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) })
	for _, pkg := range ours {
		if err := p.check(pkg.ImportPath, pkg.Dir, pkg.GoFiles); err != nil {
			return nil, err
		}
	}
	return p, nil
}

func (p *program) check(path, dir string, names []string) (err error) {
	files := make([]*ast.File, len(names))
	for i, name := range names {
		if files[i], err = parser.ParseFile(p.fset, filepath.Join(dir, name), nil, parser.SkipObjectResolution); err != nil {
			return err
		}
	}
	p.files = append(p.files, files...)
	p.packages[path], err = (&types.Config{Importer: p}).Check(path, p.fset, files, p.info)
	return err
}
