package fencepost

import (
	"encoding/json"
	"os"
	"testing"
)

func TestEncodeDomainMatchesTheVectors(t *testing.T) {
	data, err := os.ReadFile("../../docs/lock-names.json")
	must(t, err)
	var vectors []struct{ Text, Domain string }
	must(t, json.Unmarshal(data, &vectors))
	equal(t, len(vectors) > 0, true)
	for _, vector := range vectors {
		domain, err := EncodeDomain(vector.Text)
		must(t, err)
		equal(t, domain, vector.Domain)
		must(t, Options{Slots: 2}.validate(domain))
	}
}

func TestEncodeDomainRejectsInvalidUTF8(t *testing.T) {
	_, err := EncodeDomain("a\xff")
	fails(t, err, CodeInvalidOptions, "UTF-8")
}
