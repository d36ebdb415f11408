package zossim

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/internal/fsys"
)

// ErrInUse is returned for a change to a data set that an active member has allocated.
var ErrInUse = errors.New("in use by an active queue manager")

// DataSets returns the names of all data sets, including migrated ones, sorted.
func (g *Group) DataSets() ([]string, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return listDataSets(g.disk)
}

func listDataSets(d fsys.FS) ([]string, error) {
	var all []string
	for _, dir := range []string{dasdDir, migratedDir} {
		names, err := d.List(dir)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		all = append(all, names...)
	}
	all = slices.DeleteFunc(all, func(name string) bool { return checkDataSetName(name) != nil }) // temporary files
	slices.Sort(all)
	return slices.Compact(all), nil
}

func checkDataSetName(name string) error {
	if _, err := idcams.Quote(name); err != nil {
		return fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	return nil
}

// locate returns the path of the file that holds a data set.
func locate(d fsys.FS, name string) (string, error) {
	if err := checkDataSetName(name); err != nil {
		return "", err
	}
	for _, path := range []string{dataSetPath(name), migratedDir + "/" + name} {
		if f, err := d.Open(path); err == nil {
			return path, f.Close()
		} else if !errors.Is(err, fs.ErrNotExist) {
			return "", err
		}
	}
	return "", fmt.Errorf("data set %s: %w", name, fs.ErrNotExist)
}

func dataSetContent(d fsys.FS, name string) ([]byte, error) {
	path, err := locate(d, name)
	if err != nil {
		return nil, err
	}
	return fsys.ReadAll(d, path)
}

// copyDataSet creates or replaces the data set target on the disk to. The zeros at the end
// of a log take no space. The caller syncs the directory.
func copyDataSet(from fsys.FS, source string, to fsys.FS, target string) error {
	content, err := dataSetContent(from, source)
	if err != nil {
		return err
	}
	written := content
	zeros := make([]byte, pageSize)
	for bytes.HasSuffix(written, zeros) {
		written = written[:len(written)-pageSize]
	}
	return allocateDataSet(to, target, written, int64(len(content)))
}

// DefineDataSet creates an empty data set. It has no size or other attributes: an active
// log always gets [Spec.LogSize].
//
// Its errors, like those of the other operations on data sets, wrap [ErrInvalid] for an
// invalid name, [fs.ErrExist], [fs.ErrNotExist] or [ErrInUse].
func (g *Group) DefineDataSet(name string) error {
	return g.changeDataSet(name, func() error {
		if _, err := locate(g.disk, name); err == nil {
			return fmt.Errorf("data set %s: %w", name, fs.ErrExist)
		} else if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return allocateDataSet(g.disk, name, nil, 0)
	})
}

// DeleteDataSet deletes a data set, even before its expiration date.
func (g *Group) DeleteDataSet(name string) error {
	return g.changeDataSet(name, func() error {
		path, err := locate(g.disk, name)
		if err != nil {
			return err
		}
		return g.disk.Remove(path)
	})
}

// CopyDataSet replaces the content of target with that of source. Both must exist.
func (g *Group) CopyDataSet(source, target string) error {
	return g.changeDataSet(target, func() error {
		if _, err := locate(g.disk, target); err != nil {
			return err
		}
		return copyDataSet(g.disk, source, g.disk, target)
	})
}

// changeDataSet calls change unless the data set is in use.
func (g *Group) changeDataSet(name string, change func() error) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case !g.resumed:
		return ErrSuspended
	case g.inUse(name):
		return fmt.Errorf("data set %s: %w", name, ErrInUse)
	}
	if err := change(); err != nil {
		return err
	}
	g.reloadBSDS(name)
	return g.disk.SyncDir(dasdDir)
}

func (g *Group) inUse(dataSet string) bool {
	return slices.ContainsFunc(g.Members, func(m *member) bool {
		return m.active() && (slices.Contains(m.log.ownDataSets(), dataSet) ||
			slices.ContainsFunc(g.sortedStructures(), func(s *structure) bool { return s.dataSetName(m.Name) == dataSet }))
	})
}

// ownDataSets returns the names of the member's page set, BSDS and active logs.
func (l *memberLog) ownDataSets() []string {
	names := []string{l.pageSetName(), l.bsdsName(1), l.bsdsName(2)}
	for _, a := range l.bsds.Active {
		names = append(names, a.Names[:]...)
	}
	return names
}

// reloadBSDS reads a data set again if it is the BSDS of a member.
func (g *Group) reloadBSDS(dataSet string) {
	if m := g.member(g.BSDSOwner(dataSet)); m != nil {
		m.log.loadBSDS()
	}
}

// PrintBSDS returns the report of CSQJU004 for any data set that holds a BSDS, such as an
// archived or a restored one.
func (g *Group) PrintBSDS(dataSet string) ([]string, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	l, err := g.readBSDS(dataSet)
	if err != nil {
		return nil, err
	}
	report := l.logMap()
	report.DataSet = dataSet
	if g.BSDSOwner(dataSet) == "" || !l.active() {
		report.HighestWritten = rbaOf(l.bsds.HighestRBA)
		report.WrittenAt = lrsnTime(l.bsds.LRSN)
	}
	return strings.Split(strings.TrimSuffix(report.String(), "\n"), "\n"), nil
}
