package fencepost

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"
)

const (
	maxDomainBytes = 255
	// maxSemaphoreBytes leaves room for the "#k" suffix of a slot.
	maxSemaphoreBytes = 247
	// hashedPrefixBytes is the length of the part that a hashed name keeps, so that prefixes still match it.
	hashedPrefixBytes = 180
	unescaped         = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._~:@+-"
)

var domainForm = regexp.MustCompile(`^[A-Za-z0-9._~:@+=-]+(/[A-Za-z0-9._~:@+=-]+)*$`)

// EncodeDomain returns a domain of at most 247 bytes for any text, such as a path or a URL. Different texts get
// different domains, and every Fencepost client computes the same one. Encode a text only once. EncodeDomain fails
// only if the text is not valid UTF-8.
func EncodeDomain(text string) (string, error) {
	if !utf8.ValidString(text) {
		return "", invalid("EncodeDomain", "the text must be valid UTF-8")
	}
	if text == "" {
		return "=", nil
	}
	var escaped strings.Builder
	for at, b := range []byte(text) {
		separator := b == '/' && at > 0 && at < len(text)-1 && text[at-1] != '/'
		if separator || strings.IndexByte(unescaped, b) >= 0 {
			escaped.WriteByte(b)
		} else {
			fmt.Fprintf(&escaped, "=%02X", b)
		}
	}
	if escaped.Len() <= maxSemaphoreBytes {
		return escaped.String(), nil
	}
	// No escaped text contains "==", so a hashed name cannot equal one that is not hashed.
	return fmt.Sprintf("%s==%x", escaped.String()[:hashedPrefixBytes], sha256.Sum256([]byte(text))), nil
}

func domainProblems(domain string, maxBytes int) []string {
	const hint = " (EncodeDomain makes a domain of any text)"
	switch {
	case len(domain) > maxBytes:
		return []string{fmt.Sprintf("the domain has %d bytes, but at most %d are allowed%s", len(domain), maxBytes, hint)}
	case !domainForm.MatchString(domain):
		const form = "segments of [A-Za-z0-9._~:@+=-] separated by single slashes"
		return []string{fmt.Sprintf("the domain %q must be %s%s", domain, form, hint)}
	}
	return nil
}
