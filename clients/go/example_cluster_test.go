package fencepost_test

import (
	"encoding/json"
	"os"
	"testing"
)

// These examples state no output, because "go test" would then fail without a cluster. Each exits after an error.
func TestExamplesRunOnARealNode(t *testing.T) {
	var nodes struct{ Plain string }
	if json.Unmarshal([]byte(os.Getenv("FENCEPOST_TEST_NODES")), &nodes) != nil {
		t.Skip("needs real nodes: npm test -- test/suites/clients/go")
	}
	t.Setenv("FENCEPOST_ENDPOINTS", nodes.Plain)
	Example()
	ExampleClient_Acquire()
	ExampleClient_Elect()
	ExampleClient_Group()
	ExampleClient_Observe()
}
