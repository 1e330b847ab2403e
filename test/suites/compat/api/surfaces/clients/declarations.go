// Prints the exported declarations of the module in the given folder, one fact on each line.
package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

func main() {
	module := must(os.ReadFile(filepath.Join(os.Args[1], "go.mod")))
	fmt.Printf("%s\n", regexp.MustCompile(`(?m)^module \S+`).Find(module))
	for _, folder := range []string{".", "sqlfence", "redisfence", "fenceposttest", "otelfencepost"} {
		for _, path := range must(filepath.Glob(filepath.Join(os.Args[1], folder, "*.go"))) {
			if !strings.HasSuffix(path, "_test.go") {
				printFile(must(parser.ParseFile(token.NewFileSet(), path, nil, 0)))
			}
		}
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func printFile(file *ast.File) {
	prefix := file.Name.Name + ":"
	ast.FileExports(file)
	ast.Inspect(file, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.FuncDecl:
			if node.Recv == nil {
				fmt.Println(prefix, node.Name, "is", spell(node.Type))
			} else if receiver := spell(node.Recv.List[0].Type); ast.IsExported(strings.TrimPrefix(receiver, "*")) {
				fmt.Println(prefix, receiver, "has method", node.Name, spell(node.Type))
			}
		case *ast.TypeSpec:
			printType(prefix, node)
		case *ast.ValueSpec:
			for at, name := range node.Names {
				fmt.Println(prefix, name, "is a value")
				if node.Type != nil {
					fmt.Println(prefix, name, "has type", spell(node.Type))
					if at < len(node.Values) {
						fmt.Println(prefix, name, "=", spell(node.Values[at]))
					}
				}
			}
		default:
			return true
		}
		return false
	})
}

// A struct may gain fields. An interface is one fact, because a new method breaks its implementations.
func printType(prefix string, spec *ast.TypeSpec) {
	structure, ok := spec.Type.(*ast.StructType)
	if !ok {
		fmt.Println(prefix, "type", spec.Name, "is", spell(spec.Type))
		return
	}
	fmt.Println(prefix, "type", spec.Name, "is a struct")
	for _, field := range structure.Fields.List {
		if field.Names == nil {
			fmt.Println(prefix, spec.Name, "embeds", spell(field.Type))
		}
		for _, name := range field.Names {
			fmt.Println(prefix, spec.Name, "has field", name, spell(field.Type))
			if field.Tag != nil {
				fmt.Println(prefix, spec.Name, "tags field", name, field.Tag.Value)
			}
		}
	}
}

// spell formats an expression without the names of parameters and results, which callers cannot depend on.
func spell(expression ast.Expr) string {
	ast.Inspect(expression, func(node ast.Node) bool {
		if function, ok := node.(*ast.FuncType); ok {
			function.Params, function.Results = unnamed(function.Params), unnamed(function.Results)
		}
		return true
	})
	return types.ExprString(expression)
}

func unnamed(fields *ast.FieldList) *ast.FieldList {
	if fields == nil {
		return nil
	}
	result := &ast.FieldList{}
	for _, field := range fields.List {
		for range max(1, len(field.Names)) {
			result.List = append(result.List, &ast.Field{Type: field.Type})
		}
	}
	return result
}
