package sqlfence

import (
	"encoding/json"
	"math"
	"testing"
)

func TestEnqueueStatementRejectsWhatMarshalWouldChange(t *testing.T) {
	for valid, payloads := range map[bool][]any{
		false: {nil, []byte("{}"), math.NaN(), (*int)(nil), json.RawMessage(nil), "grün"[:3], map[string]int{"\xc3": 1}},
		true:  {json.RawMessage("null"), "\ufffd", `\ufffd`, []any{"\ufffd", json.RawMessage(`"\ud83d"`)}},
	} {
		for _, payload := range payloads {
			if _, err := EnqueueStatement(OutboxEntry{Payload: payload}); (err == nil) != valid {
				t.Errorf("%#v: %v", payload, err)
			}
		}
	}
}
