// Command bench is the load process for every client that is written in Go. It runs the commands that ../load.js
// sends, one at a time. ../child.js is its twin for the TypeScript client.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
)

const (
	// ttl is that of every lock or session. It is the default of Fencepost.
	ttl    = 15 * time.Second
	holder = "bench"
)

// The calls have no deadline, because load.js limits the time of each command.
var ctx = context.Background()

type (
	releaseFunc func() error
	acquireFunc func(name string) (releaseFunc, error)
)

// A recipe is the best usual way to take a lock with a fencing token from one system. Each has its own connections.
type recipe struct {
	// list and replay return the number of domains and of changes that they have read.
	list   func(prefix string) (int64, error)
	replay func(revision, events int64) (int64, error)

	// acquire takes a free lock, and fails if it is held.
	acquire acquireFunc
	// queue waits for a lock in order of arrival. The unary client lacks it.
	queue acquireFunc
	// The workload halfway needs these two, which the unary client lacks. acquireWith sends the filler along.
	acquireWith func(name, filler string) (releaseFunc, error)
	// keep takes a lock for good, and calls lost if the client loses it.
	keep func(name string, lost func()) error
	// Only the Go client and etcd have a job.
	job jobFunc
	// columnJob is the job of etcd under the Go client's lock.
	columnJob jobFunc
	close     func() error
}

var recipes = map[string]func(endpoints []string, secure *tls.Config) (recipe, error){
	"go":        openFencepost,
	"unary":     openUnary,
	"etcd":      openEtcd,
	"zookeeper": openZooKeeper,
}

// argument has the fields of all commands.
type argument struct {
	Recipe    string
	Endpoints [][]string // One list for each client.
	TLS       *tlsFiles
	InFlight  int
	Count     *float64
	Ms        *float64
	Contended bool
	Database  string
	Variant   string
	PerSecond float64
	Address   string
	Watchers  int
	Events    int64
	Revision  int64 `json:",string"`
	Filler    string

	// These describe a member of a fleet.
	Name         string
	Watches      bool
	TTLMs        int64
	CrashGraceMs int64
	BearerToken  string
}

type tlsFiles struct{ CAFile, CertFile, KeyFile string }

// config returns nil without files.
func (files *tlsFiles) config() (*tls.Config, error) {
	if files == nil {
		return nil, nil
	}
	ca, caErr := os.ReadFile(files.CAFile)
	pair, err := tls.LoadX509KeyPair(files.CertFile, files.KeyFile)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	return &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{pair}}, errors.Join(caErr, err)
}

type process struct {
	clients  []recipe
	watchers []*watcher
	fleet    fleet
	pulse    pulse
	db       *pgxpool.Pool
}

func (p *process) run(command string, arg argument) (result any, err error) {
	switch command {
	case "connect":
		secure, err := arg.TLS.config()
		if err != nil {
			return nil, err
		}
		p.clients = make([]recipe, len(arg.Endpoints))
		return nil, concurrently(len(p.clients), func(at int) (err error) {
			p.clients[at], err = recipes[arg.Recipe](arg.Endpoints[at], secure)
			return err
		})
	case "disconnect":
		return nil, concurrently(len(p.clients), func(at int) error { return p.clients[at].close() })
	case "closedLoop":
		clients, err := p.withJobs(arg)
		if err != nil {
			return nil, err
		}
		return closedLoop(clients, arg)
	case "openLoop":
		return openLoop(p.clients[0], arg)
	case "list":
		count, err := p.clients[0].list(arg.Name)
		return map[string]int64{"count": count}, err
	case "replay":
		count, err := p.clients[0].replay(arg.Revision, arg.Events)
		return map[string]int64{"count": count}, err
	case "join":
		return nil, p.fleet.join(arg)
	case "tally":
		return p.fleet.tally(), nil
	case "keep":
		return nil, p.pulse.keep(p.clients[0], arg.Name)
	case "pulse":
		return p.pulse.begin(p.clients[0], arg.Name, arg.Filler), nil
	case "lockEtcd":
		return nil, lockEtcd(arg.Endpoints[0])
	case "watch":
		p.watchers = make([]*watcher, arg.Watchers)
		return nil, concurrently(len(p.watchers), func(at int) (err error) {
			p.watchers[at], err = watch(arg.Address)
			return err
		})
	case "awaitEvents":
		return nil, awaitEvents(p.watchers, arg.Events)
	}
	return nil, fmt.Errorf("unknown command %q", command)
}

func main() {
	var p process
	input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for {
		var request struct {
			ID       int
			Command  string
			Argument argument
		}
		if err := input.Decode(&request); errors.Is(err, io.EOF) {
			return
		} else if err != nil {
			log.Fatal(err)
		}
		result, err := p.run(request.Command, request.Argument)
		response := map[string]any{"id": request.ID, "result": result}
		if err != nil {
			response["error"] = err.Error()
		}
		if err := output.Encode(response); err != nil {
			log.Fatal(err)
		}
	}
}

// expect turns a call that had no effect into an error, so that it never counts as a cycle.
func expect(hadEffect bool, err error) error {
	if err == nil && !hadEffect {
		return errors.New("a lock was not granted or not released")
	}
	return err
}
