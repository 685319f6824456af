package jsonkeys

import (
	"go/ast"
	"go/types"
	"reflect"
	"slices"
)

// codecs are the functions whose last argument is encoded or decoded.
var codecs = []string{
	"encoding/json.Marshal", "encoding/json.Unmarshal", "(*encoding/json.Encoder).Encode", "(*encoding/json.Decoder).Decode",
}

// search finds the structs that can reach encoding/json. A value often passes through variables of type any on the
// way, so the search follows assignments backwards from each call of a codec.
type search struct {
	*program
	// assigned has the expressions that are assigned to each variable, parameter, field or function result.
	assigned map[types.Object][]ast.Expr
	// typeArguments has the types that each type parameter is instantiated with.
	typeArguments map[*types.TypeParam][]types.Type

	seen    map[any]bool
	structs []*types.Struct
}

// findStructs returns the structs that reach a codec, and those that have a JSON tag.
func findStructs(p *program) []*types.Struct {
	s := &search{
		program: p, assigned: map[types.Object][]ast.Expr{}, typeArguments: map[*types.TypeParam][]types.Type{}, seen: map[any]bool{},
	}
	for _, file := range p.files {
		s.noteAssignments(file, nil)
	}
	s.noteTypeArguments()
	for _, file := range p.files {
		for node := range ast.Preorder(file) {
			switch node := node.(type) {
			case *ast.CallExpr:
				if f, ok := s.objectOf(node.Fun).(*types.Func); ok && slices.Contains(codecs, f.FullName()) {
					s.followValue(node.Args[len(node.Args)-1])
				}
			case *ast.StructType:
				if t, ok := s.info.TypeOf(node).(*types.Struct); ok && hasJSONTag(t) {
					s.followType(t)
				}
			}
		}
	}
	return s.structs
}

func hasJSONTag(t *types.Struct) bool {
	for i := range t.NumFields() {
		if _, ok := reflect.StructTag(t.Tag(i)).Lookup("json"); ok {
			return true
		}
	}
	return false
}

// objectOf returns the variable, field or function that an expression names or indexes, or nil.
func (s *search) objectOf(e ast.Expr) types.Object {
	switch e := ast.Unparen(e).(type) {
	case *ast.Ident:
		return s.info.ObjectOf(e)
	case *ast.SelectorExpr:
		return s.info.ObjectOf(e.Sel)
	case *ast.IndexExpr:
		return s.objectOf(e.X)
	case *ast.IndexListExpr:
		return s.objectOf(e.X)
	}
	return nil
}

func (s *search) assign(to types.Object, value ast.Expr) {
	if v, ok := to.(*types.Var); ok {
		s.assigned[v.Origin()] = append(s.assigned[v.Origin()], value)
	}
}

// noteAssignments fills s.assigned from the code below root. results are those of the enclosing function.
func (s *search) noteAssignments(root ast.Node, results *types.Tuple) {
	ast.Inspect(root, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.FuncDecl:
			if node.Body != nil {
				s.noteAssignments(node.Body, s.info.Defs[node.Name].(*types.Func).Signature().Results())
			}
			return false
		case *ast.FuncLit:
			s.noteAssignments(node.Body, s.info.TypeOf(node).(*types.Signature).Results())
			return false
		case *ast.ReturnStmt:
			for i, value := range node.Results {
				s.assign(results.At(i), value)
			}
		case *ast.AssignStmt:
			for i, to := range node.Lhs {
				s.assign(s.objectOf(to), node.Rhs[min(i, len(node.Rhs)-1)])
			}
		case *ast.ValueSpec:
			for i, value := range node.Values {
				s.assign(s.info.Defs[node.Names[i]], value)
			}
		case *ast.RangeStmt:
			s.assign(s.objectOf(node.Value), node.X)
		case *ast.KeyValueExpr:
			s.assign(s.objectOf(node.Key), node.Value)
		case *ast.CallExpr:
			if f, ok := s.info.TypeOf(node.Fun).(*types.Signature); ok && f.Params().Len() > 0 {
				for i, value := range node.Args {
					s.assign(f.Params().At(min(i, f.Params().Len()-1)), value)
				}
			}
		}
		return true
	})
}

func (s *search) noteTypeArguments() {
	for name, instance := range s.info.Instances {
		generic, ok := s.info.ObjectOf(name).Type().(interface{ TypeParams() *types.TypeParamList })
		if !ok {
			continue
		}
		for i := range generic.TypeParams().Len() {
			parameter := generic.TypeParams().At(i)
			s.typeArguments[parameter] = append(s.typeArguments[parameter], instance.TypeArgs.At(i))
		}
	}
}

// isFirstVisit reports whether the search reaches a type or variable for the first time.
func (s *search) isFirstVisit(key any) bool {
	seen := s.seen[key]
	s.seen[key] = true
	return !seen
}

// followValue adds the structs that an expression can hold.
func (s *search) followValue(e ast.Expr) {
	t := s.info.TypeOf(e)
	s.followType(t)
	if !holdsAny(t) {
		return
	}
	switch e := ast.Unparen(e).(type) {
	case *ast.CompositeLit:
		for _, element := range e.Elts {
			if pair, ok := element.(*ast.KeyValueExpr); ok {
				element = pair.Value
			}
			s.followValue(element)
		}
	case *ast.CallExpr:
		if f, ok := s.info.TypeOf(e.Fun).(*types.Signature); ok && s.objectOf(e.Fun) != types.Universe.Lookup("append") {
			for result := range f.Results().Variables() {
				s.followVariable(result)
			}
			return
		}
		for _, argument := range e.Args { // a conversion, or append
			s.followValue(argument)
		}
	default:
		if v, ok := s.objectOf(e).(*types.Var); ok {
			s.followVariable(v)
		}
	}
}

func (s *search) followVariable(v *types.Var) {
	s.followType(v.Type())
	if holdsAny(v.Type()) && s.isFirstVisit(v.Origin()) {
		for _, value := range s.assigned[v.Origin()] {
			s.followValue(value)
		}
	}
}

// holdsAny reports whether t is the empty interface, or a container or tuple with such an element.
func holdsAny(t types.Type) bool {
	switch t := t.Underlying().(type) {
	case *types.Interface:
		return t.Empty()
	case *types.Tuple:
		return slices.ContainsFunc(slices.Collect(t.Variables()), func(v *types.Var) bool { return holdsAny(v.Type()) })
	case interface{ Elem() types.Type }:
		return holdsAny(t.Elem())
	}
	return false
}

// followType adds the structs that a value of type t contains.
func (s *search) followType(t types.Type) {
	if t = types.Unalias(t); !s.isFirstVisit(t) || hasOwnEncoding(t) {
		return
	}
	switch t := t.(type) {
	case *types.TypeParam:
		for _, argument := range s.typeArguments[t] {
			s.followType(argument)
		}
	case *types.Named:
		if s.owns(t.Obj()) {
			s.followType(t.Underlying())
		}
	case *types.Interface:
		s.followImplementations(t)
	case *types.Struct:
		s.structs = append(s.structs, t)
		for _, f := range fieldsOf(t) {
			s.followVariable(f.Var)
		}
	case interface{ Elem() types.Type }:
		s.followType(t.Elem())
	}
}

func (s *search) followImplementations(t *types.Interface) {
	if t.Empty() {
		return
	}
	for _, pkg := range s.packages {
		for _, name := range pkg.Scope().Names() {
			if declared, ok := pkg.Scope().Lookup(name).(*types.TypeName); ok && types.Implements(declared.Type(), t) {
				s.followType(declared.Type())
			}
		}
	}
}
