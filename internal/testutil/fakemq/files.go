package fakemq

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/mq"
)

// Create adds a queue manager: its stanza in mqs.ini, qm.ini, the log control file and
// the extents from First to Current.
func (h *Host) Create(m Manager) (Manager, error) {
	dirName := mqini.MangledName(m.Name)
	m.ID = cmp.Or(m.ID, m.Name+"_2026-05-01_08.00.00")
	m.LogType = cmp.Or(m.LogType, "LINEAR")
	m.Management = cmp.Or(m.Management, "Manual")
	m.Bytes = cmp.Or(m.Bytes, 65536)
	m.Data = filepath.Join(h.Root, "qmgrs", dirName)
	m.Log = filepath.Join(h.Root, "log", dirName)
	for _, dir := range []string{filepath.Join(m.Data, "errors"), m.ActiveDir()} {
		if err := os.MkdirAll(dir, 0o770); err != nil {
			return m, err
		}
	}
	ini := fmt.Sprintf("ExitPath:\n   ExitsDefaultPath=/var/mqm/exits\nLog:\n   LogPrimaryFiles=3\n   LogSecondaryFiles=2\n   LogFilePages=4096\n   LogType=%s\n   LogBufferPages=0\n   LogPath=%s/\n   LogWriteIntegrity=TripleWrite\n   LogManagement=%s\n", m.LogType, m.Log, m.Management)
	if err := os.WriteFile(filepath.Join(m.Data, "qm.ini"), []byte(ini), 0o660); err != nil {
		return m, err
	}
	if err := os.WriteFile(filepath.Join(m.Log, "amqhlctl.lfh"), []byte("LFH"), 0o660); err != nil {
		return m, err
	}
	// Extent numbers may wrap around, so they are compared with ExtentDistance.
	for number := m.First; ; number++ {
		if err := m.writeExtent(mq.ExtentName(number)); err != nil {
			return m, err
		}
		if mq.ExtentDistance(number, m.Current) <= 0 {
			break
		}
	}
	for _, number := range m.Reuse {
		if err := m.writeExtent(reuseName(number)); err != nil {
			return m, err
		}
	}
	return m, updateState(h.Bin, func(s *state) error {
		s.add(&m)
		return s.writeMQSIni()
	})
}

// ActiveDir returns the directory of the extents.
func (m Manager) ActiveDir() string { return filepath.Join(m.Log, "active") }

// reuseName returns the name of an extent that is kept for reuse: Rnnnnnnn.LOG instead of
// Snnnnnnn.LOG.
func reuseName(number int) string { return "R" + mq.ExtentName(number)[1:] }

// writeExtent creates an extent as a sparse file. The file begins with its own name, so
// that no two extents have the same content.
func (m Manager) writeExtent(name string) error {
	file := filepath.Join(m.ActiveDir(), name)
	if err := os.WriteFile(file, []byte(m.Name+" "+name+"\n"), 0o660); err != nil {
		return err
	}
	return os.Truncate(file, m.Bytes)
}

// Extents returns the sorted names in the directory of the extents.
func (m Manager) Extents() ([]string, error) {
	entries, err := os.ReadDir(m.ActiveDir())
	var names []string
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names, err
}

// Advance adds extents to the log and moves the restart point to the last one.
func (h *Host) Advance(name string, extents int) error {
	return updateState(h.Bin, func(s *state) error {
		m, err := s.manager(name)
		if err != nil {
			return err
		}
		for range extents {
			m.Current++
			if err := m.writeExtent(mq.ExtentName(m.Current)); err != nil {
				return err
			}
		}
		m.Restart = m.Current
		return m.reuseExtents()
	})
}

// reuseExtents renames the extents that neither restart nor media recovery needs to
// Rnnnnnnn.LOG, if the queue manager manages its own log. With LogManagement=Archive, an
// extent must first be marked as archived.
func (m *Manager) reuseExtents() error {
	if m.Management == "Manual" && m.LogType == "LINEAR" || m.LogType == "CIRCULAR" {
		return nil
	}
	names, err := m.Extents()
	if err != nil {
		return err
	}
	for _, name := range names {
		kind, number, err := mq.ParseExtent(name)
		mustKeep := err != nil || kind != mq.LogExtent ||
			mq.ExtentDistance(number, m.Restart) <= 0 || mq.ExtentDistance(number, m.Media) <= 0
		if mustKeep || m.Management == "Archive" && !slices.Contains(m.Reported, number) {
			continue
		}
		if err := os.Rename(filepath.Join(m.ActiveDir(), name), filepath.Join(m.ActiveDir(), reuseName(number))); err != nil {
			return err
		}
		m.Reuse = append(m.Reuse, number)
	}
	return nil
}

// awaitsArchive reports whether an extent has yet to be marked as archived.
func (m Manager) awaitsArchive(name string) bool {
	kind, number, err := mq.ParseExtent(name)
	return err == nil && kind == mq.LogExtent && m.Management == "Archive" &&
		mq.ExtentDistance(number, m.Current) > 0 && !slices.Contains(m.Reported, number)
}

// oldestAwaitingArchive returns the oldest extent that is not yet marked as archived, or
// "". DISPLAY QMSTATUS reports it as ARCHLOG.
func (m Manager) oldestAwaitingArchive() (string, error) {
	if m.Management != "Archive" {
		return "", nil // without listing the directory, which can be large in a benchmark
	}
	names, err := m.Extents()
	names = slices.DeleteFunc(names, func(name string) bool { return !m.awaitsArchive(name) })
	if err != nil || len(names) == 0 {
		return "", err
	}
	return slices.MinFunc(names, func(a, b string) int {
		_, x, _ := mq.ParseExtent(a)
		_, y, _ := mq.ParseExtent(b)
		return mq.ExtentDistance(y, x)
	}), nil
}

func (s *state) writeMQSIni() error {
	if err := s.loadAll(); err != nil {
		return err
	}
	var b strings.Builder
	fmt.Fprintf(&b, "AllQueueManagers:\n   DefaultPrefix=%s\n\n", s.Root)
	for _, m := range s.managers {
		b.WriteString(s.stanza(m))
	}
	return os.WriteFile(filepath.Join(s.Root, "mqs.ini"), []byte(b.String()), 0o660)
}

// stanza returns the queue manager's section of mqs.ini.
func (s *state) stanza(m *Manager) string {
	return fmt.Sprintf("QueueManager:\n   Name=%s\n   Prefix=%s\n   Directory=%s\n   InstallationName=Installation1\n", m.Name, s.Root, mqini.MangledName(m.Name))
}
