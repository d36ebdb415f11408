//go:build !linux

package local

func (d *logDir) unlink(name string) error { return removeFile(d.root, name) }
