//go:build go1.27 && goexperiment.jsonv2

package sqlfence

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
)

// skipMarshalers leaves out the values that write their own JSON. Marshal copies that text unchanged, and their method
// may work only once.
var skipMarshalers = jsonv2.WithMarshalers(jsonv2.MarshalToFunc(func(encoder *jsontext.Encoder, _ json.Marshaler) error {
	return encoder.WriteToken(jsontext.String(""))
}))

// replacedBytes reports whether [json.Marshal], which made encoded from value, replaced a byte that is not UTF-8.
func replacedBytes(value any, encoded []byte) bool {
	if !bytes.Contains(encoded, []byte("\ufffd")) {
		return false
	}
	// This Marshal writes the same character for such a byte and for a real U+FFFD, so only a strict pass can tell.
	_, err := jsonv2.Marshal(value, json.DefaultOptionsV1(), jsontext.AllowInvalidUTF8(false), skipMarshalers)
	return err != nil
}
