package notify

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"text/template"
	"text/template/parse"

	"rhid/internal/config"
)

// CheckTemplates returns an error for each field that a webhook's template names, and that a Message lacks. It examines
// every branch, because one that only a rare alert takes would otherwise fail when that alert is due.
//
// A daemon does not call it when it starts: a faulty template must not keep the services down.
func CheckTemplates(cfg *config.Config, readFile func(string) ([]byte, error)) error {
	var errs []error
	for i := range cfg.Notify {
		receiver := &cfg.Notify[i]
		if receiver.Webhook == nil || receiver.Webhook.Template == "" {
			continue
		}
		body, err := receiver.Webhook.Body(readFile)
		if err == nil {
			err = checkFields(body)
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("notify %q: template_file: %w", receiver.Name, err))
		}
	}
	return errors.Join(errs...)
}

// fieldChecker follows the types through a template. A nil type is unknown, and may have any field.
type fieldChecker struct {
	body       *template.Template
	visited    map[invocation]bool
	reassigned map[string]bool // the variables that get a new value, which may have another type
	errs       []error
}

// invocation is a named template with the type of its argument.
type invocation struct {
	name string
	dot  reflect.Type
}

// scope has the types of the dot and of the variables at one place in a template.
type scope struct {
	dot       reflect.Type
	variables []variable // the innermost last
}

type variable struct {
	name string
	typ  reflect.Type
}

func checkFields(body *template.Template) error {
	c := &fieldChecker{body: body, reassigned: map[string]bool{}}
	for range 2 { // The first pass finds the reassigned variables, which a loop may use before the assignment.
		c.visited = map[invocation]bool{}
		c.errs = nil
		c.invoke(invocation{body.Name(), reflect.TypeFor[Message]()})
	}
	return errors.Join(c.errs...)
}

func (c *fieldChecker) invoke(call invocation) {
	named := c.body.Lookup(call.name)
	if c.visited[call] || named == nil || named.Tree == nil {
		return
	}
	c.visited[call] = true
	c.checkList(named.Root, scope{dot: call.dot, variables: []variable{{"$", call.dot}}})
}

func (c *fieldChecker) checkList(list *parse.ListNode, s scope) {
	if list == nil {
		return
	}
	for _, node := range list.Nodes {
		switch node := node.(type) {
		case *parse.ActionNode:
			s = c.declare(s, node.Pipe, c.typeOfPipe(node.Pipe, s))
		case *parse.IfNode:
			c.checkBranch(&node.BranchNode, s)
		case *parse.WithNode:
			c.checkBranch(&node.BranchNode, s)
		case *parse.RangeNode:
			c.checkBranch(&node.BranchNode, s)
		case *parse.TemplateNode:
			if c.body.Lookup(node.Name) == nil {
				c.fail(node, "there is no template %q; add it with define", node.Name)
			}
			c.invoke(invocation{node.Name, c.typeOfPipe(node.Pipe, s)})
		}
	}
}

func (c *fieldChecker) checkBranch(branch *parse.BranchNode, outer scope) {
	value := c.typeOfPipe(branch.Pipe, outer)
	c.checkList(branch.ElseList, c.declare(outer, branch.Pipe, value))
	if branch.NodeType == parse.NodeRange {
		value = elementOf(value)
	}
	inner := c.declare(outer, branch.Pipe, value)
	if branch.NodeType != parse.NodeIf {
		inner.dot = value
	}
	c.checkList(branch.List, inner)
}

// declare returns a scope with the variables of a pipeline. The last one gets the value; an earlier one is a range's index.
func (c *fieldChecker) declare(s scope, pipe *parse.PipeNode, value reflect.Type) scope {
	for i, declared := range pipe.Decl {
		v := variable{name: declared.Ident[0]}
		if i == len(pipe.Decl)-1 {
			v.typ = value
		}
		if pipe.IsAssign {
			c.reassigned[v.name] = true
		}
		s.variables = append(slices.Clip(s.variables), v)
	}
	return s
}

func (c *fieldChecker) typeOfPipe(pipe *parse.PipeNode, s scope) (result reflect.Type) {
	if pipe == nil {
		return nil
	}
	for _, command := range pipe.Cmds {
		types := make([]reflect.Type, len(command.Args))
		for i, argument := range command.Args {
			types[i] = c.typeOf(argument, s)
		}
		result = types[0]
		function, isCall := command.Args[0].(*parse.IdentifierNode)
		switch {
		case isCall && function.Ident == "slice" && len(types) > 1:
			result = types[1]
		case isCall && function.Ident == "index" && len(types) > 1:
			result = types[1]
			for range types[2:] {
				result = elementOf(result)
			}
		}
	}
	return result
}

func (c *fieldChecker) typeOf(node parse.Node, s scope) reflect.Type {
	switch node := node.(type) {
	case *parse.DotNode:
		return s.dot
	case *parse.PipeNode:
		return c.typeOfPipe(node, s)
	case *parse.FieldNode:
		return c.typeOfFields(node, s.dot, node.Ident)
	case *parse.ChainNode:
		return c.typeOfFields(node, c.typeOf(node.Node, s), node.Field)
	case *parse.VariableNode:
		for _, v := range slices.Backward(s.variables) {
			if v.name == node.Ident[0] && !c.reassigned[v.name] {
				return c.typeOfFields(node, v.typ, node.Ident[1:])
			}
		}
	}
	return nil
}

// typeOfFields follows a chain such as .Began.Unix, and records the first name that does not exist.
func (c *fieldChecker) typeOfFields(at parse.Node, typ reflect.Type, names []string) reflect.Type {
	for _, name := range names {
		if typ != nil && typ.Kind() == reflect.Pointer {
			typ = typ.Elem()
		}
		if typ == nil || typ.Kind() == reflect.Interface || typ.Kind() == reflect.Map {
			return nil
		}
		known, types := membersOf(typ)
		i := slices.Index(known, name)
		switch {
		case i >= 0:
			typ = types[i]
		case known == nil:
			c.fail(at, "there is no field .%s here, because a %s has no fields", name, typ.Kind())
			return nil
		default:
			c.fail(at, "there is no field .%s here; %s has .%s", name, typ.Name(), strings.Join(known, ", ."))
			return nil
		}
	}
	return typ
}

// membersOf returns the fields and methods that a template can use, and the type that each one gives.
func membersOf(typ reflect.Type) (names []string, types []reflect.Type) {
	if typ.Kind() == reflect.Struct {
		for _, field := range reflect.VisibleFields(typ) {
			if field.IsExported() {
				names = append(names, field.Name)
				types = append(types, field.Type)
			}
		}
	}
	for method := range reflect.PointerTo(typ).Methods() {
		if method.Type.NumOut() > 0 {
			names = append(names, method.Name)
			types = append(types, method.Type.Out(0))
		}
	}
	return names, types
}

func elementOf(typ reflect.Type) reflect.Type {
	if typ == nil || typ.Kind() != reflect.Slice {
		return nil
	}
	return typ.Elem()
}

func (c *fieldChecker) fail(at parse.Node, format string, args ...any) {
	position, _ := c.body.ErrorContext(at)
	c.errs = append(c.errs, fmt.Errorf("%s: %s", position, fmt.Sprintf(format, args...)))
}
