package registry

import "github.com/mqhk/mqhk/internal/sandbox"

// SandboxFor returns the sandbox of the third-party plugin or script of that name, or nil if it
// runs without one. With an error, it must not be started.
func (r *Registry) SandboxFor(name string) (*sandbox.Policy, error) {
	return &sandbox.Policy{Read: []string{r.Settings.Directory}}, nil
}
