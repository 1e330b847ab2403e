//go:build !(go1.27 && goexperiment.jsonv2)

package sqlfence

import "strings"

// replacedBytes reports whether [encoding/json.Marshal], which made encoded, replaced a byte that is not UTF-8.
func replacedBytes(_ any, encoded []byte) bool {
	// This Marshal writes the escape only in place of such a byte.
	return strings.Contains(strings.ReplaceAll(string(encoded), `\\`, ""), `\ufffd`)
}
