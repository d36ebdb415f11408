package qmgr

import (
	"io/fs"
	"os"
	"path"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/sim/multi/mqversion"
	"github.com/mqhk/mqhk/internal/fsys"
)

// Site describes the simulated system and the IBM MQ installation on which queue managers
// run.
type Site struct {
	// Disk holds all files, named relative to Root.
	Disk fsys.FS
	// Root is the real directory that Disk represents. It prefixes the paths in
	// configuration files, LOGPATH and messages. If it is empty, those paths look as they
	// would on a real system.
	Root string
	// Data is the MQ data directory on Disk. The default is var/mqm.
	Data string
	// Now returns the current time in the system's time zone.
	Now func() time.Time
	// Release is the MQ version, such as 9.3.2. The default is 9.4.0.0.
	Release string
	// Stat returns the owner and mode of a file on Disk. If it is nil, they are not
	// checked. See [StatBelow].
	Stat func(name string) (fs.FileInfo, error)
	// NoSync skips file syncs, trading durability for speed.
	NoSync bool
	// Host and Installation are the names that appear in messages.
	Host, Installation string
}

const defaultRelease = "9.4.0.0"

// StatBelow returns a [Site.Stat] function for a disk rooted at a real directory.
func StatBelow(root string) func(string) (fs.FileInfo, error) {
	return func(name string) (fs.FileInfo, error) { return os.Stat(root + "/" + name) }
}

func (s Site) withDefaults() Site {
	if s.Data == "" {
		s.Data = "var/mqm"
	}
	if s.Release == "" {
		s.Release = defaultRelease
	}
	if s.Host == "" {
		s.Host = "localhost"
	}
	if s.Installation == "" {
		s.Installation = "Installation1"
	}
	if s.Now == nil {
		s.Now = time.Now
	}
	return s
}

func (s Site) level() (mqversion.Level, error) { return mqversion.Parse(s.Release) }

func (s Site) installationPath() string { return s.Root + "/opt/mqm" }

// Path returns the absolute path of a file on the disk.
func (s Site) Path(name string) string { return s.Root + "/" + name }

// diskName is the inverse of Path. It returns false if the path is not on the disk.
func (s Site) diskName(absPath string) (string, bool) {
	rest, ok := strings.CutPrefix(path.Clean(absPath), path.Clean(s.Root+"/"))
	rest = strings.TrimPrefix(rest, "/")
	return rest, ok && rest != ""
}
