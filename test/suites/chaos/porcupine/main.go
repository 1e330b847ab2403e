// Command porcupine checks that the plain gRPC calls of a chaos run are linearizable. Its argument is the directory with
// the run's event logs. It shares no code with the nodes or with the checker in test/support/linearizability.
package main

import (
	"errors"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"
)

// searchLimit bounds the search of one domain.
const searchLimit = 2 * time.Minute

func main() {
	log.SetFlags(0)
	log.SetPrefix("Porcupine: ")
	if len(os.Args) != 2 {
		log.Fatal("usage: go run . TRACE_DIRECTORY")
	}
	histories, err := readHistories(os.DirFS(os.Args[1]))
	if err != nil {
		log.Fatal(err)
	}
	summary, err := checkRun(histories, search)
	if err != nil {
		log.Fatal(err)
	}
	log.Print(summary)
}

func search(calls []call) porcupine.CheckResult {
	return porcupine.CheckOperationsTimeout(model, operations(calls), searchLimit)
}

// checkRun returns a summary if every history is linearizable, readers have overlapped, and each corruption is rejected.
func checkRun(histories map[string][]call, search func([]call) porcupine.CheckResult) (string, error) {
	total, joined := 0, 0
	for domain, calls := range histories {
		switch search(calls) {
		case porcupine.Illegal:
			return "", fmt.Errorf("the calls on %s are not linearizable:%s", domain, describe(calls))
		case porcupine.Unknown:
			return "", fmt.Errorf("the %d calls on %s got no verdict within %v", len(calls), domain, searchLimit)
		}
		total += len(calls)
		joined += joiningReaders(calls)
	}
	if joined == 0 {
		return "", errors.New("no reader joined another, so the run proves nothing about shared leases")
	}
	for _, c := range corruptions {
		calls := c.apply(histories)
		if calls == nil {
			return "", fmt.Errorf("the run has too few calls for a corrupted copy in which %s", c.name)
		}
		if verdict := search(calls); verdict != porcupine.Illegal {
			return "", fmt.Errorf("a corrupted copy in which %s got the verdict %s:%s", c.name, verdict, describe(calls))
		}
	}
	const summary = "%d calls with %d joining readers are linearizable, and %d corrupted copies are not"
	return fmt.Sprintf(summary, total, joined, len(corruptions)), nil
}

// joiningReaders counts the grants that repeat the token of another request.
func joiningReaders(calls []call) int {
	requests, tokens := map[string]bool{}, map[int64]bool{}
	for _, c := range calls {
		if c.result == "granted" {
			requests[c.request], tokens[c.shown.token] = true, true
		}
	}
	return len(requests) - len(tokens)
}

func describe(calls []call) string {
	var text strings.Builder
	for _, c := range calls {
		fmt.Fprintf(&text, "\n  %v to %v: %s %s shared=%t: %s %v", c.from, c.to, c.kind, c.request, c.shared, c.result, c.shown)
	}
	return text.String()
}
