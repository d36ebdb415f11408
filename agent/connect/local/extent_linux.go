package local

import "golang.org/x/sys/unix"

// unlink removes a name at once, and frees the file's blocks in the background. ext4 frees
// them when the last reference ends, which takes far longer than removing the name. Other
// file systems are left alone: NFS would rename an open file instead of removing it.
func (d *logDir) unlink(name string) error {
	if f, err := d.root.OpenFile(name, unix.O_PATH, 0); err == nil {
		var info unix.Statfs_t
		if unix.Fstatfs(int(f.Fd()), &info) == nil && info.Type == unix.EXT4_SUPER_MAGIC {
			defer d.freeing.Go(f.Close)
		} else if err := f.Close(); err != nil {
			return err
		}
	}
	return d.root.Remove(name)
}
