package sqlfence

import (
	"encoding/json"
	"encoding/json/jsontext"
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

// counted writes its own JSON, with the character that makes the guard look for replaced bytes.
type counted struct{ calls int }

func (c *counted) MarshalJSONTo(encoder *jsontext.Encoder) error {
	c.calls++
	return encoder.WriteToken(jsontext.String("\ufffd"))
}

func TestEnqueueStatementCallsAMarshalerOnce(t *testing.T) {
	payload := &counted{}
	if _, err := EnqueueStatement(OutboxEntry{Payload: []any{payload}}); err != nil || payload.calls != 1 {
		t.Errorf("got %v after %d calls", err, payload.calls)
	}
}
