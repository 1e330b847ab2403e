package fencepost

import (
	"context"
	"strings"
	"testing"
	"time"
)

// These tests only resolve configurations. None opens a connection.

var testToken = "fpbt_" + strings.Repeat("a", 43)

func TestEndpointSpellings(t *testing.T) {
	for text, want := range map[string]string{
		"n1":                      "n1:7101",
		" n1:80, n2 ,,n1:080":     "n1:80 n2:7101",
		":7102":                   "127.0.0.1:7102",
		"[::1]":                   "[::1]:7101",
		"http://n1/":              "n1:7101",
		"HTTPS://n1,n2":           "n1:443 n2:7101 with TLS",
		"https://[2001:db8::1]:8": "[2001:db8::1]:8 with TLS",
	} {
		resolved, err := Config{Endpoints: []string{text}}.resolve(environment())
		must(t, err)
		got := strings.Join(resolved.addresses, " ")
		if resolved.tls != nil {
			got += " with TLS"
		}
		equal(t, got, want)
	}
	for _, text := range []string{"7101", "n1:0", "n1:65536", "::1", "http://n1/path", "grpc://n1", "a b"} {
		_, err := Config{Endpoints: []string{text}}.resolve(environment())
		fails(t, err, CodeInvalidOptions, text, "clientAddress")
	}
}

func TestTheEnvironmentCountsOnlyWithoutEndpoints(t *testing.T) {
	resolved, err := Config{}.resolve(environment("FENCEPOST_ENDPOINTS", " "))
	must(t, err)
	equal(t, strings.Join(resolved.addresses, ","), "127.0.0.1:7101,127.0.0.1:7102,127.0.0.1:7103")

	variables := environment("FENCEPOST_ENDPOINTS", "https://n1", "FENCEPOST_API_ENDPOINTS", "n1:7401",
		"FENCEPOST_BEARER_TOKEN", testToken+"\n")
	resolved, err = Config{}.resolve(variables)
	must(t, err)
	equal(t, resolved.addresses[0], "n1:443")
	equal(t, resolved.bearer.current(), testToken)

	resolved, err = Config{Endpoints: []string{"https://n2"}}.resolve(variables)
	must(t, err)
	equal(t, resolved.bearer, nil)
}

func TestInvalidConfigurations(t *testing.T) {
	local := []string{"localhost"}
	callback := func(context.Context) (string, error) { return testToken, nil }
	for message, each := range map[string]struct {
		config    Config
		variables []string
	}{
		"set FENCEPOST_ENDPOINTS":     {variables: []string{"FENCEPOST_API_ENDPOINTS", "n1"}},
		"FENCEPOST_CA_FILE is empty":  {variables: []string{"FENCEPOST_CA_FILE", ""}},
		"0 endpoints":                 {config: Config{Endpoints: []string{","}}},
		`"http://…@n1"`:               {config: Config{Endpoints: []string{"http://user:" + testToken + "@n1"}}},
		"Holder must be at most 255":  {config: Config{Holder: strings.Repeat("x", 256)}},
		"CallTimeout is 30ns":         {config: Config{CallTimeout: 30 * time.Nanosecond}},
		"CAFile cannot be read":       {config: Config{CAFile: "missing.pem"}},
		"contains no certificate":     {config: Config{CAFile: "go.mod"}},
		"give both or neither":        {config: Config{CertFile: "go.mod"}},
		"not a valid pair":            {config: Config{CertFile: "go.mod", KeyFile: "go.mod"}},
		"enable TLS to reach n1:7101": {config: Config{Endpoints: []string{"localhost,n1"}, BearerToken: testToken}},
		"BearerToken must hold only":  {config: Config{Endpoints: local, BearerToken: testToken + "x"}},
		"the path of a file, not its": {config: Config{Endpoints: local, BearerTokenFile: testToken}},
		"give only one of":            {config: Config{Endpoints: local, BearerToken: testToken, BearerTokenCallback: callback}},
		"enable TLS to reach n2:7101": {config: Config{Endpoints: []string{"n2"}, BearerTokenCallback: callback}},
		"not both":                    {config: Config{Endpoints: local, BearerToken: testToken, BearerTokenFile: "go.mod"}},
	} {
		_, err := each.config.resolve(environment(each.variables...))
		fails(t, err, CodeInvalidOptions, message)
		equal(t, strings.Contains(err.Error(), testToken), false)
	}
}

func TestAPlaintextBearerNeedsALoopbackAddressAfterResolution(t *testing.T) {
	must(t, requireLoopback("tcp", "127.0.0.2:7101", nil))
	must(t, requireLoopback("tcp", "[::1]:7101", nil))
	is(t, requireLoopback("tcp", "192.0.2.1:7101", nil), errPlaintextBearer)
}
