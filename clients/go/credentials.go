package fencepost

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"sync"
	"time"
)

// reloading holds a value that comes from files, which may be rotated while the program runs.
type reloading[T any] struct {
	load  func() (T, error)
	reuse time.Duration

	mu       sync.Mutex
	value    T
	loadedAt time.Time
}

func newReloading[T any](reuse time.Duration, load func() (T, error)) (*reloading[T], error) {
	value, err := load()
	return &reloading[T]{load: load, reuse: reuse, value: value, loadedAt: time.Now()}, err
}

// current returns the last valid value, because the files may be incomplete during a rotation.
func (r *reloading[T]) current() T {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.loadedAt) >= r.reuse {
		r.loadedAt = time.Now()
		if value, err := r.load(); err == nil {
			r.value = value
		}
	}
	return r.value
}

// latest returns the last valid value, and reads no file.
func (r *reloading[T]) latest() T {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.value
}

// expire makes the next call of current read the files.
func (r *reloading[T]) expire() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.loadedAt = time.Time{}
}

func (c Config) loadTLS() (*tls.Config, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if c.TLS != nil {
		config = c.TLS.Clone()
	}
	// gRPC adds HTTP/2, which must be the only choice.
	config.NextProtos = nil
	if c.CAFile != "" {
		pem, err := readFile("CAFile", c.CAFile)
		if err != nil {
			return nil, err
		}
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("CAFile (%s) contains no certificate in PEM format", c.CAFile)
		}
	}
	if c.CertFile != "" || c.KeyFile != "" {
		pair, err := c.loadKeyPair()
		if err != nil {
			return nil, err
		}
		// With Certificates, crypto/tls would silently send none if the node names other CAs.
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil }
	}
	return config, nil
}

func (c Config) loadKeyPair() (pair tls.Certificate, err error) {
	if c.CertFile == "" || c.KeyFile == "" {
		return pair, errors.New("CertFile and KeyFile go together: give both or neither")
	}
	cert, err := readFile("CertFile", c.CertFile)
	if err != nil {
		return pair, err
	}
	key, err := readFile("KeyFile", c.KeyFile)
	if err != nil {
		return pair, err
	}
	if pair, err = tls.X509KeyPair(cert, key); err != nil {
		return pair, fmt.Errorf("CertFile (%s) and KeyFile (%s) are not a valid pair: %w", c.CertFile, c.KeyFile, err)
	}
	if leaf, err := x509.ParseCertificate(pair.Certificate[0]); err == nil && leaf.NotAfter.Before(time.Now()) {
		return pair, fmt.Errorf("CertFile (%s) expired on %s: renew it", c.CertFile, leaf.NotAfter.Format(time.DateOnly))
	}
	return pair, nil
}

const aBearerToken = "a token from `fencepost token create`, which starts with fpbt_, or a JSON Web Token"

// jwtStart matches the header and the claims of a JSON Web Token, which are JSON objects in base64url.
const jwtStart = `e[wy][\w-]{16,}\.e[wy][\w-]{16,}`

var (
	bearerForm = regexp.MustCompile(`^(fpbt_[\w-]{43}|` + jwtStart + `\.[\w-]*)$`)
	// secretForm matches a PEM block or a bearer token, even a truncated one.
	secretForm = regexp.MustCompile(`-----|fpbt_[\w-]{16}|\b` + jwtStart)

	errPlaintextBearer = errors.New("a bearer token is sent only over TLS or loopback")
)

// bearerToken returns "" if the client has none.
func (s *settings) bearerToken() string {
	if s.bearerCallback != nil {
		return s.bearerCallback.latest()
	}
	if s.bearer == nil {
		return ""
	}
	return s.bearer.current()
}

// wasRotated reports whether the client has another token now.
func (s *settings) wasRotated(sent string) bool {
	if s.bearer != nil {
		s.bearer.expire()
	}
	return s.bearerToken() != sent
}

// loadBearer returns the bearer token. No error quotes it.
func (c Config) loadBearer() (string, error) {
	source, token := "BearerToken", c.BearerToken
	if c.BearerTokenFile != "" {
		if token != "" {
			return "", errors.New("give either BearerToken or BearerTokenFile, not both")
		}
		contents, err := readFile("BearerTokenFile", c.BearerTokenFile)
		if err != nil {
			return "", err
		}
		source, token = fmt.Sprintf("BearerTokenFile (%s)", c.BearerTokenFile), string(contents)
	}
	if token = strings.TrimSpace(token); !bearerForm.MatchString(token) {
		return "", fmt.Errorf("%s must hold only %s", source, aBearerToken)
	}
	return token, nil
}

func readFile(option, path string) ([]byte, error) {
	if secretForm.MatchString(path) {
		return nil, fmt.Errorf("%s must be the path of a file, not its contents", option)
	}
	contents, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("%s cannot be read: %w", option, err)
	}
	return contents, nil
}
