package fsys

// NoSync gives a tree of which nothing is ever made durable, for rehearsals:
// every sync is done at once. The death of the process takes nothing from it, a
// failure of the power may take anything.
func NoSync(d FS) FS { return noSync{d} }

type noSync struct{ FS }

func (noSync) SyncDir(string) error { return nil }

func (n noSync) MkdirAll(dir string) error {
	if t, ok := n.FS.(tree); ok {
		_, err := t.mkdirAll(dir)
		return err
	}
	return n.FS.MkdirAll(dir)
}

func (n noSync) Create(name string) (File, error)    { return unsynced(n.FS.Create(name)) }
func (n noSync) Open(name string) (File, error)      { return unsynced(n.FS.Open(name)) }
func (n noSync) OpenWrite(name string) (File, error) { return unsynced(n.FS.OpenWrite(name)) }

func unsynced(f File, err error) (File, error) {
	if err != nil {
		return nil, err
	}
	return noSyncFile{f}, nil
}

type noSyncFile struct{ File }

func (noSyncFile) Sync() error { return nil }
