package fencepost

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

const folderVariable = "FENCEPOST_CLIENT_DIR"

// fillFromFolder takes the missing settings from a client's folder, as "fencepost deploy" and "fencepost cert" write it.
// With keepsTLS, it adds no TLS file.
func (c *Config) fillFromFolder(path string, keepsTLS bool) (problems []string) {
	// Ignoring an empty path could turn TLS off.
	if path == "" {
		return []string{folderVariable + " is empty: give the path of a folder, or unset it"}
	}
	named := func(problem string) string { return fmt.Sprintf("%s (%s) %s", folderVariable, path, problem) }
	// The program may change its working directory.
	folder, err := filepath.Abs(path)
	var entries []os.DirEntry
	if err == nil {
		entries, err = os.ReadDir(folder)
	}
	if err != nil {
		return []string{named("cannot be read: " + err.Error())}
	}
	has := func(name string) bool {
		return slices.ContainsFunc(entries, func(each os.DirEntry) bool { return each.Name() == name })
	}
	if len(c.Endpoints) == 0 {
		var problem string
		if c.Endpoints, problem = readEndpoints(folder); problem != "" {
			problems = append(problems, named(problem))
		}
	}
	hasCertificate := has("client.pem") || has("client-key.pem")
	if !keepsTLS && c.CAFile == "" {
		c.CAFile = filepath.Join(folder, "ca.pem")
	}
	if !keepsTLS && c.CertFile == "" && c.KeyFile == "" && hasCertificate {
		c.CertFile, c.KeyFile = filepath.Join(folder, "client.pem"), filepath.Join(folder, "client-key.pem")
	}
	if !c.hasBearer() && has("token") {
		c.BearerTokenFile = filepath.Join(folder, "token")
	}
	if !hasCertificate && !c.hasBearer() && c.CertFile == "" && c.TLS == nil {
		problems = append(problems, named(`has neither "token" nor "client.pem": name the folder of one client`))
	}
	return problems
}

func readEndpoints(folder string) (endpoints []string, problem string) {
	contents, err := os.ReadFile(filepath.Join(folder, "endpoints"))
	text := strings.Trim(string(contents), "\uFEFF, \t\r\n")
	switch {
	case os.IsNotExist(err):
		return nil, "has no file \"endpoints\": run `fencepost deploy sync`, and copy the new folder"
	case err != nil:
		return nil, "cannot be read: " + err.Error()
	case text == "":
		return nil, `lists no node in "endpoints": give one host:port on each line`
	}
	return strings.Split(text, "\n"), ""
}
