// Package storekind lists the kinds of store, and what mqhk can do with each. The settings of a kind,
// and the code that opens it, are in agent/service.
package storekind

// The values of "kind" in a store block.
const (
	Directory = "directory"
	S3        = "s3"
	External  = "external"
	Command   = "command" // the site's own commands archive and restore segments
)

// Kind describes a kind of store.
type Kind struct {
	Name string
	// IsExternal is set if the site's own backup tools make the copies, and mqhk neither writes nor reads them.
	IsExternal bool
	// HasPath is set if the store has a directory on this machine, which holds at least its manifests.
	HasPath      bool
	CopiesInPath bool // that directory also holds the copies
	IsPrunable   bool // mqhk can delete copies
	// RequiresKey is set if the store takes unencrypted copies only with encryption = "none".
	RequiresKey bool
}

var kinds = []Kind{
	{Name: Directory, HasPath: true, CopiesInPath: true, IsPrunable: true},
	{Name: S3, IsPrunable: true, RequiresKey: true},
	{Name: External, IsExternal: true},
	{Name: Command, HasPath: true},
}

// Of returns the named kind, or the zero value if there is none.
func Of(name string) Kind {
	for _, kind := range kinds {
		if kind.Name == name {
			return kind
		}
	}
	return Kind{}
}

// Names returns the names of all kinds.
func Names() (names []string) {
	for _, kind := range kinds {
		names = append(names, kind.Name)
	}
	return names
}
