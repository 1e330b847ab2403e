package sqlfence

import (
	"reflect"

	"fencepost.invalid/fencepost"
	"fencepost.invalid/fencepost/internal/fences"
)

// requireFinished rejects a value of the work that would produce its contents only after the commit.
func requireFinished(value any) error {
	_, isRows := value.(row)
	kind := reflect.TypeOf(value)
	isLazy := kind != nil && (kind.Kind() == reflect.Chan || isIterator(kind))
	if !isRows && !isLazy {
		return nil
	}
	return fences.Errorf(fencepost.CodeUnsafeUse, "sqlfence: the work returned a %T, which may use the transaction after "+
		"its end, so the work was rolled back: collect the results inside the work, and return those", value)
}

func isIterator(kind reflect.Type) bool {
	return kind.Kind() == reflect.Func && (kind.CanSeq() || kind.CanSeq2())
}
