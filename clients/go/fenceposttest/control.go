package fenceposttest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	commandVariable = "FENCEPOST_TEST_COMMAND"
	responseTimeout = 2 * time.Minute
	// stopTimeout is the time between the end of the input and SIGKILL.
	stopTimeout = 15 * time.Second
)

type command struct {
	Op     string   `json:"op"`
	Node   string   `json:"node,omitempty"`
	Nodes  []string `json:"nodes,omitempty"`
	Domain string   `json:"domain,omitempty"`
}

type response struct {
	Error, Node    string
	IDs, Endpoints []string
	DueAt          time.Time
	Lease          struct {
		Domain, Issuer, Incarnation string
		Token                       int64 `json:",string"`
	}
}

// control is a process that speaks the protocol that "fencepost dev --help" describes.
type control struct {
	// stop returns when the process has exited. Only then may stderr be read.
	stop   func()
	stderr strings.Builder

	mu        sync.Mutex
	input     io.WriteCloser
	responses *json.Decoder
}

func findCommand() (string, error) {
	if path := os.Getenv(commandVariable); path != "" {
		if _, err := exec.LookPath(path); err != nil {
			return "", fmt.Errorf("%s must be the path of an executable: %w", commandVariable, err)
		}
		return path, nil
	}
	if path, err := exec.LookPath("fencepost"); err == nil {
		return path, nil
	}
	folder, err := os.Getwd()
	for below := ""; err == nil && folder != below; below, folder = folder, filepath.Dir(folder) {
		if path, err := exec.LookPath(filepath.Join(folder, "node_modules", ".bin", "fencepost")); err == nil {
			return path, nil
		}
	}
	return "", errors.New("the fencepost command is neither on the PATH nor in node_modules/.bin: " +
		"unpack a release's server archive and add its bin folder to the PATH, install the npm package, " +
		"or set " + commandVariable + " to the command's path")
}

func startControl(arguments ...string) (*control, error) {
	path, err := findCommand()
	if err != nil {
		return nil, err
	}
	c := &control{}
	ctx, cancel := context.WithCancel(context.Background())
	process := exec.CommandContext(ctx, path, arguments...)
	c.stop = sync.OnceFunc(func() {
		cancel()
		// The error only repeats the cancellation.
		_ = process.Wait()
	})
	// The variables are meant for this package or for another cluster.
	process.Env = slices.DeleteFunc(os.Environ(), func(entry string) bool { return strings.HasPrefix(entry, "FENCEPOST_") })
	process.Stderr = &c.stderr
	if c.input, err = process.StdinPipe(); err != nil {
		return nil, err
	}
	// The end of the input stops the cluster. The system also closes the pipe if this process is killed.
	process.Cancel, process.WaitDelay = c.input.Close, stopTimeout
	output, err := process.StdoutPipe()
	if err != nil {
		return nil, err
	}
	c.responses = json.NewDecoder(output)
	return c, process.Start()
}

func (c *control) roundTrip(request command) (response, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := json.NewEncoder(c.input).Encode(request); err != nil {
		return response{}, c.broken(err)
	}
	return c.receive()
}

func (c *control) receive() (got response, err error) {
	// Stopping the process also ends the read.
	timer := time.AfterFunc(responseTimeout, c.stop)
	err = c.responses.Decode(&got)
	switch {
	case !timer.Stop():
		return got, c.broken(fmt.Errorf("no response within %v", responseTimeout))
	case err != nil:
		return got, c.broken(err)
	case got.Error != "":
		return got, errors.New(got.Error)
	}
	return got, nil
}

func (c *control) broken(err error) error {
	c.stop()
	return fmt.Errorf("\"fencepost dev --control\" has stopped (%w)\n%s", err, &c.stderr)
}
