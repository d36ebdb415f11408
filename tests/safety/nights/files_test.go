package nights

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// files is a listing of a site. A segment is named as QM1/S0000001.LOG or QM1/AMQA000001, and on z/OS
// by its data set.
type files struct {
	segments    set // on the disks of the system
	migrated    set // z/OS
	diagnostics set // by base name
	copies      set // the segments of the manifests in the store
	stored      set // all files in the store

	sizes map[string]int64 // of the segments, the migrated data sets and the diagnostic files
}

type set map[string]bool

// without returns the sorted names that other lacks.
func (s set) without(other set) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s)), func(name string) bool { return other[name] })
}

var (
	extentFile     = regexp.MustCompile(`/log/(\w+)/active/(S\d{7}\.LOG)$`)
	receiverFile   = regexp.MustCompile(`/QM(\w+)\.LIB/(AMQ[A-Z]\d{6})\.JRNRCV$`)
	archiveLogFile = regexp.MustCompile(`/(\w+)/(MQ\.\w+\.ARC\d\..*)$`)
	diagnosticFile = regexp.MustCompile(`\.(FDC|TRC)$`)
	manifestFile   = regexp.MustCompile(`^/vault/(\w+)\.qm/.*(S\d{7}=2ELOG|AMQ[A-Z]\d{6})[^/]*\.json$`)
)

func (s *site) listFiles() files {
	f := files{segments: set{}, migrated: set{}, diagnostics: set{}, copies: set{}, stored: set{}, sizes: map[string]int64{}}
	s.check(fs.WalkDir(os.DirFS(s.dir), ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		name := f.add("/" + path)
		if name == "" {
			return nil
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		f.sizes[name] = info.Size()
		if receiverFile.MatchString("/" + path) {
			s.linkReceiver(name, path)
		}
		return nil
	}))
	return f
}

// add returns the name of a file whose size matters, or "".
func (f files) add(path string) string {
	if strings.HasPrefix(path, "/vault/") {
		f.stored[path] = true
		if m := manifestFile.FindStringSubmatch(path); m != nil {
			f.copies[m[1]+"/"+strings.Replace(m[2], "=2E", ".", 1)] = true
		}
		return ""
	}
	for _, pattern := range []*regexp.Regexp{extentFile, receiverFile} {
		if m := pattern.FindStringSubmatch(path); m != nil {
			f.segments[m[1]+"/"+m[2]] = true
			return m[1] + "/" + m[2]
		}
	}
	switch m := archiveLogFile.FindStringSubmatch(path); {
	case m != nil && m[1] == "dasd":
		f.segments[m[2]] = true
		return m[2]
	case m != nil:
		f.migrated[m[2]] = true
		return m[2]
	case diagnosticFile.MatchString(path):
		f.diagnostics[filepath.Base(path)] = true
		return filepath.Base(path)
	}
	return ""
}

// linkReceiver gives a receiver a second name. An apply can write to the attached receiver and then
// delete it, and the link shows how large it was in the end.
func (s *site) linkReceiver(name, path string) {
	if err := os.Link(s.path(path), s.linkTo(name)); !errors.Is(err, fs.ErrExist) {
		s.check(err)
	}
}

func (s *site) linkTo(receiver string) string {
	return filepath.Join(s.linkDir, strings.Replace(receiver, "/", "-", 1))
}
