package cli

// closeInheritedOnExec does nothing on Windows, where a child process receives only the
// handles that are passed to it explicitly.
func closeInheritedOnExec() {}
