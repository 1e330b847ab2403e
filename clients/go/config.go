package fencepost

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"fencepost.invalid/fencepost/internal/times"
)

// Config configures a [Client]. The zero value connects to the cluster that the environment names, or else to that of
// "fencepost dev".
type Config struct {
	// Endpoints lists the gRPC addresses of 1 to 100 nodes. An endpoint is "host:port", a host with port 7101, or an
	// http or https URL without a path. One https URL enables TLS for all endpoints, and defaults to port 443.
	//
	// If Endpoints is empty, the client reads FENCEPOST_ENDPOINTS, and fills the credentials from
	// FENCEPOST_CA_FILE, FENCEPOST_CERT_FILE, FENCEPOST_KEY_FILE, FENCEPOST_BEARER_TOKEN and
	// FENCEPOST_BEARER_TOKEN_FILE. FENCEPOST_CLIENT_DIR names a client's folder from "fencepost deploy", whose files
	// stand in for unset variables. With Endpoints, the client reads no variable, so the credentials of one cluster
	// never reach another.
	Endpoints []string
	// Holder is the name that operators see on this client's leases, 1 to 255 bytes. The default is
	// "<host name>/pid-<pid>".
	Holder string
	// CallTimeout limits one call including its retries, from 100 ms to 1 h. The default is 30 s.
	CallTimeout time.Duration

	// CAFile is the path of the PEM certificates that sign the nodes' certificates. It enables TLS. The default is the
	// system's CAs. The client reads this file and the next two for each new connection. While they are invalid, it
	// uses their last valid contents.
	CAFile string
	// CertFile and KeyFile are the paths of the client's PEM certificate and key. They enable mutual TLS.
	CertFile, KeyFile string
	// TLS enables TLS with these settings. The files above override its CAs and its certificates.
	TLS *tls.Config

	// BearerToken is a token from "fencepost token create". It needs TLS, unless every endpoint is a loopback address.
	BearerToken string
	// BearerTokenFile is the path of a file with such a token. The client notices a new token within a second.
	BearerTokenFile string
	// BearerTokenCallback fetches such a token for the first call, again after about half of the token's lifetime, and
	// after a denial. All calls share one run, whose context ends after 30 s or when the client has closed. While the
	// callback fails, the client keeps using the last token until it expires.
	BearerTokenCallback func(ctx context.Context) (string, error)

	// Listener gets the waits, grants, losses and releases of this client, and the rejections of its leases at a fence.
	Listener Listener
}

const (
	endpointsVariable = "FENCEPOST_ENDPOINTS"
	defaultEndpoints  = "127.0.0.1:7101,127.0.0.1:7102,127.0.0.1:7103"
	maxEndpoints      = 100
	maxHolderBytes    = 255
)

// settings is a validated [Config].
type settings struct {
	addresses   []string
	holder      string
	callTimeout time.Duration
	listener    Listener
	// usesDefaults is true if neither the configuration nor the environment names the endpoints.
	usesDefaults bool
	// inBubble is true for a client that was created under testing/synctest.
	inBubble bool
	// tls is nil for plaintext.
	tls *reloading[*tls.Config]
	// bearer is nil without a fixed token or a token file.
	bearer *reloading[string]
	// bearerCallback is nil without a callback.
	bearerCallback *tokenCallback
}

func (c Config) resolve(lookup func(string) (string, bool)) (settings, error) {
	var problems []string
	if len(c.Endpoints) == 0 {
		problems = c.fillFromEnvironment(lookup)
	}
	usesDefaults := len(c.Endpoints) == 0
	if usesDefaults {
		c.Endpoints = []string{defaultEndpoints}
	}
	addresses, secure, endpointProblems := parseEndpoints(c.Endpoints)
	problems = append(problems, endpointProblems...)
	resolved := settings{
		addresses:    addresses,
		holder:       cmp.Or(c.Holder, defaultHolder()),
		callTimeout:  cmp.Or(c.CallTimeout, times.CallTimeout),
		usesDefaults: usesDefaults,
		listener:     c.Listener,
	}
	if len(resolved.holder) > maxHolderBytes || !utf8.ValidString(resolved.holder) {
		problems = append(problems, fmt.Sprintf("Holder must be at most %d bytes of UTF-8", maxHolderBytes))
	}
	problems = append(problems, rangeProblems("CallTimeout", c.CallTimeout, times.MinCallTimeout, times.MaxCall)...)
	var err error
	if secure || c.hasTLS() {
		if resolved.tls, err = newReloading(0, c.loadTLS); err != nil {
			problems = append(problems, err.Error())
		}
	}
	if c.hasBearer() {
		if c.BearerTokenCallback != nil {
			resolved.bearerCallback = &tokenCallback{fetch: c.BearerTokenCallback, arrived: make(chan struct{})}
			if c.BearerToken != "" || c.BearerTokenFile != "" {
				problems = append(problems, "give only one of BearerToken, BearerTokenFile and BearerTokenCallback")
			}
		} else if resolved.bearer, err = newReloading(times.BearerReread, c.loadBearer); err != nil {
			problems = append(problems, err.Error())
		}
		if remote := slices.DeleteFunc(slices.Clone(addresses), isLoopback); len(remote) > 0 && !secure && !c.hasTLS() {
			problems = append(problems, errPlaintextBearer.Error()+": enable TLS to reach "+strings.Join(remote, ", "))
		}
	}
	return resolved, invalid("NewClient", problems...)
}

func (c Config) hasTLS() bool {
	return c.TLS != nil || c.CAFile != "" || c.CertFile != "" || c.KeyFile != ""
}

func (c Config) hasBearer() bool {
	return c.BearerToken != "" || c.BearerTokenFile != "" || c.BearerTokenCallback != nil
}

func (c *Config) fillFromEnvironment(lookup func(string) (string, bool)) (problems []string) {
	// An empty variable counts as unset, because templates and compose files produce them.
	read := func(name string) string {
		value, _ := lookup(name)
		return strings.TrimSpace(value)
	}
	if listed := read(endpointsVariable); listed != "" {
		c.Endpoints = []string{listed}
	}
	// The default or the folder could be another cluster than the one that this variable names.
	if read(endpointsVariable) == "" && read("FENCEPOST_API_ENDPOINTS") != "" {
		problems = append(problems, "FENCEPOST_API_ENDPOINTS names ports of the HTTP API, but the client needs gRPC: set "+
			endpointsVariable+" to the nodes' clientAddress (port 7101 by default)")
	}
	// An empty path is an error, because ignoring it could turn TLS off.
	path := func(name string) string {
		if _, set := lookup(name); set && read(name) == "" {
			problems = append(problems, name+" is empty: give the path of a file, or unset it")
		}
		return read(name)
	}
	keepsTLS := c.hasTLS()
	if !keepsTLS {
		c.CAFile, c.CertFile, c.KeyFile = path("FENCEPOST_CA_FILE"), path("FENCEPOST_CERT_FILE"), path("FENCEPOST_KEY_FILE")
	}
	if !c.hasBearer() {
		c.BearerToken, c.BearerTokenFile = read("FENCEPOST_BEARER_TOKEN"), read("FENCEPOST_BEARER_TOKEN_FILE")
	}
	if _, set := lookup(folderVariable); set {
		problems = append(problems, c.fillFromFolder(read(folderVariable), keepsTLS)...)
	}
	return problems
}

func defaultHolder() string {
	host, _ := os.Hostname()
	return fmt.Sprintf("%.200s/pid-%d", cmp.Or(host, "unknown"), os.Getpid())
}

var (
	endpointForm = regexp.MustCompile(`(?i)^(?:(https?)://)?(\[[0-9a-f:.]+\]|[\w.-]*)(?::(\d+))?/?$`)
	userInfo     = regexp.MustCompile(`[^/]*@`)
)

// parseEndpoints returns the distinct addresses as host:port. An item may hold several, separated by commas.
func parseEndpoints(items []string) (addresses []string, secure bool, problems []string) {
	for item := range strings.SplitSeq(strings.Join(items, ","), ",") {
		if item = strings.TrimSpace(item); item == "" {
			continue
		}
		address, https, ok := parseEndpoint(item)
		secure = secure || https
		if !ok {
			problems = append(problems, fmt.Sprintf("the endpoint %q must be a node's clientAddress: host:port, a host, or an "+
				"http or https URL without a path (IPv6 in brackets, port 1 to 65535)", userInfo.ReplaceAllString(item, "…@")))
		} else if !slices.Contains(addresses, address) {
			addresses = append(addresses, address)
		}
	}
	if len(problems) == 0 && (len(addresses) == 0 || len(addresses) > maxEndpoints) {
		problems = append(problems, fmt.Sprintf("there are %d endpoints, but 1 to %d are needed", len(addresses), maxEndpoints))
	}
	return addresses, secure, problems
}

func parseEndpoint(item string) (address string, https, ok bool) {
	match := endpointForm.FindStringSubmatch(item)
	if match == nil {
		return "", false, false
	}
	https, host, port := strings.EqualFold(match[1], "https"), match[2], match[3]
	// A lone number is more likely a port than a host.
	if port == "" && strings.Trim(host, "0123456789") == "" {
		return "", false, false
	}
	if port == "" && https {
		port = "443"
	}
	number, err := strconv.ParseUint(cmp.Or(port, "7101"), 10, 16)
	return fmt.Sprintf("%s:%d", cmp.Or(host, "127.0.0.1"), number), https, err == nil && number > 0
}

func isLoopback(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	ip, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && ip.IsLoopback()
}

// rangeProblems accepts 0, which selects a default.
func rangeProblems(name string, value, least, most time.Duration) []string {
	if value == 0 || least <= value && value <= most {
		return nil
	}
	return []string{durationProblem(name, value, fmt.Sprintf("from %v to %v", least, most))}
}

func durationProblem(name string, value time.Duration, allowed string) string {
	problem := fmt.Sprintf("%s is %v, but must be %s", name, value, allowed)
	if 0 < value && value < time.Millisecond {
		problem += " (a number without a unit counts nanoseconds: write 15 * time.Second)"
	}
	return problem
}
