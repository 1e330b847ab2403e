package sqlfence

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
)

// skipMarshalers leaves out the values that write their own JSON. Marshal copies that text unchanged, and their method
// may work only once.
var skipMarshalers = jsonv2.WithMarshalers(jsonv2.JoinMarshalers(
	jsonv2.MarshalToFunc(skip[json.Marshaler]),
	jsonv2.MarshalToFunc(skip[jsonv2.MarshalerTo]),
))

func skip[T any](encoder *jsontext.Encoder, _ T) error {
	return encoder.WriteToken(jsontext.String(""))
}

// replacedBytes reports whether [json.Marshal], which made encoded from value, replaced a byte that is not UTF-8.
func replacedBytes(value any, encoded []byte) bool {
	if !bytes.Contains(encoded, []byte("\ufffd")) {
		return false
	}
	// Marshal writes the same character for such a byte and for a real U+FFFD, so only a strict pass can tell.
	_, err := jsonv2.Marshal(value, json.DefaultOptionsV1(), jsontext.AllowInvalidUTF8(false), skipMarshalers)
	return err != nil
}
