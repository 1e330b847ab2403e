package main

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"strings"
)

// tokenCallback returns nil unless the scenario has a source of tokens. The callback ignores its context on purpose.
func tokenCallback() func(context.Context) (string, error) {
	port := os.Getenv("TOKEN_PORT")
	if port == "" {
		return nil
	}
	return func(context.Context) (string, error) {
		source, err := net.Dial("tcp", "127.0.0.1:"+port)
		if err != nil {
			return "", err
		}
		defer source.Close()
		text, err := io.ReadAll(source)
		if strings.HasPrefix(string(text), "error") {
			return "", errors.New(string(text))
		}
		return string(text), err
	}
}
