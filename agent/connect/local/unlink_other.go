//go:build !linux

package local

func (d *logDir) unlink(name string) error { return d.root.Remove(name) }
