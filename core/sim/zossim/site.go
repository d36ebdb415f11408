package zossim

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sim/internal/mqscsim"
	"github.com/mqhk/mqhk/internal/fsys"
)

// parametersFile holds the [Shipment].
const parametersFile = "parameters.json"

// Method selects the data sets that [Group.Ship] copies.
type Method string

// Every method ships the archive logs, the archived BSDS data sets and a copy of Db2. None
// ships the coupling facility, and only ShipMirror ships the shared message data sets.
const (
	// ShipLogs adds the page set copies. The copy of Db2 is that of [Group.CopyDB2].
	ShipLogs Method = "logs"
	// ShipFastCopy is like ShipMirror, but every active member must have suspended its log.
	ShipFastCopy Method = "fast-copy"
	// ShipMirror adds the page sets, BSDS data sets and active logs as they are on disk.
	// The copy of Db2 is current.
	ShipMirror Method = "mirror"
)

// Shipment describes the files that [Group.Ship] wrote.
type Shipment struct {
	Method  Method
	At      time.Time
	Spec    Spec      // stands for the system parameter modules, which must match at both sites
	Created time.Time // when the group was created; identifies its logs
	LRSN    uint64    // the group's newest LRSN
	Members []ShippedMember
}

// ShippedMember holds the definitions of a member in a [Shipment]. The simulator does not
// log definitions, so they are shipped like the initialization input data set CSQINP2.
type ShippedMember struct {
	Name   string
	Number int
	Queues []string // the names of the private queues
	// MaxDepths has the MAXDEPTH of those for which it was set.
	MaxDepths map[string]*int `json:",omitempty"`
	ManagerAttributes
}

func (m *member) shipped() ShippedMember {
	maxDepths := map[string]*int{}
	for name, q := range m.Queues {
		if q.MaxDepth != nil {
			maxDepths[name] = q.MaxDepth
		}
	}
	return ShippedMember{m.Name, m.Number, slices.Sorted(maps.Keys(m.Queues)), maxDepths, m.ManagerAttributes}
}

// PageSetCopy describes a fuzzy backup of a page set. It has the content of the page set
// at the member's last checkpoint, including uncommitted changes.
type PageSetCopy struct {
	Member, PageSet, Copy string
	RestartRBA            uint64    // a recovery from the copy reads the log from here
	LRSN                  uint64    // of the checkpoint; the log must reach this far
	At                    time.Time // of the checkpoint
}

func (m *member) pageSetCopyName() string { return m.pageSetName() + ".COPY" }

// CopyPageSets copies the page set of the named member, or of all members, to a data set
// with the suffix .COPY. It replaces an earlier copy.
func (g *Group) CopyPageSets(name string) error {
	return g.updateMembers(name, func(m *member) error {
		return errors.Join(copyDataSet(g.disk, m.pageSetName(), g.disk, m.pageSetCopyName()), g.disk.SyncDir(dasdDir))
	})
}

// PageSetCopies describes the readable page set copies at this site.
func (g *Group) PageSetCopies() []PageSetCopy {
	g.mu.Lock()
	defer g.mu.Unlock()
	var all []PageSetCopy
	for _, m := range g.Members {
		var pages pageSet
		if readGob(g.disk, dataSetPath(m.pageSetCopyName()), &pages) == nil {
			all = append(all, PageSetCopy{m.Name, m.pageSetName(), m.pageSetCopyName(), pages.RestartRBA, pages.LRSN, lrsnTime(pages.LRSN)})
		}
	}
	return all
}

// db2Tables is the content of a copy of Db2. It holds no messages.
type db2Tables struct {
	At time.Time
	// Coordinated means that the copy was made together with the logs, so that
	// CSQ.ADMIN_B_STRBACKUP is restored with the other tables.
	Coordinated bool
	Structures  map[string]*structure // definitions, shared queues and backups
}

func (g *Group) db2CopyName() string { return DB2Subsystem + "." + g.Spec.Name + ".COPY" }

// CopyDB2 copies the group's Db2 tables, including CSQ.ADMIN_B_STRBACKUP, to the data set
// DB2P.<group>.COPY. It replaces an earlier copy. A stand-alone queue manager has no
// tables, so nothing is copied.
func (g *Group) CopyDB2() error {
	return g.update(func() error { return g.copyDB2(g.disk, false /* coordinated */) })
}

func (g *Group) copyDB2(to fsys.FS, coordinated bool) error {
	if !g.Spec.IsGroup() {
		return nil
	}
	return writeJSON(to, dataSetPath(g.db2CopyName()), db2Tables{g.now(), coordinated, g.Structures})
}

func (g *Group) readDB2Copy() (db2Tables, error) {
	var tables db2Tables
	err := readJSON(g.disk, dataSetPath(g.db2CopyName()), &tables)
	if errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("data set %s: %w; copy the Db2 tables at the primary site before shipping", g.db2CopyName(), fs.ErrNotExist)
	}
	return tables, err
}

// DB2Copy describes a copy of the Db2 tables.
type DB2Copy struct {
	At         time.Time
	Structures []CopiedStructure // sorted by name
}

// CopiedStructure is a structure in a [DB2Copy].
type CopiedStructure struct {
	Name        string
	Recoverable bool
	Backup      *zos.BackupRow // the row in CSQ.ADMIN_B_STRBACKUP; nil without a backup
	// RecoveryLRSN is where a recovery starts to read the logs of all members.
	RecoveryLRSN uint64
	DSGroup      string // empty without shared message data sets
}

// DB2Copy describes the copy of the Db2 tables at this site, without restoring it. The
// error wraps [fs.ErrNotExist] if there is none.
func (g *Group) DB2Copy() (DB2Copy, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	tables, err := g.readDB2Copy()
	described := DB2Copy{At: tables.At}
	for _, s := range sortedValues(tables.Structures) {
		copied := CopiedStructure{Name: s.Name, Recoverable: s.Recover, Backup: g.backupRow(s), RecoveryLRSN: s.recoveryLRSN()}
		if len(s.DataSets) > 0 {
			copied.DSGroup = s.DSGroup
		}
		described.Structures = append(described.Structures, copied)
	}
	return described, err
}

// Ship writes the files for an alternative site to an empty directory.
func (g *Group) Ship(to fsys.FS, method Method) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	var wanted []string
	shipment := Shipment{Method: method, At: g.now(), Spec: g.Spec, Created: g.Created, LRSN: g.LRSN}
	for _, m := range g.Members {
		shipment.Members = append(shipment.Members, m.shipped())
		switch {
		case method == ShipLogs:
			wanted = append(wanted, m.pageSetCopyName(), g.db2CopyName())
		case method != ShipFastCopy && method != ShipMirror:
			return fmt.Errorf("%w: method %q: use %s, %s or %s", ErrInvalid, method, ShipLogs, ShipFastCopy, ShipMirror)
		case method == ShipFastCopy && m.active() && !m.LogSuspended:
			return fmt.Errorf("%w: %s is writing its log, so copies of its data sets would not match; issue SUSPEND QMGR LOG first", ErrInvalid, m.Name)
		default:
			wanted = append(wanted, m.log.ownDataSets()...)
		}
		for _, s := range g.Structures {
			if d := s.dataSet(m.Name); d != nil && method == ShipMirror {
				wanted = append(wanted, d.name())
			}
		}
	}
	if err := to.MkdirAll(dasdDir); err != nil {
		return err
	}
	if earlier, _ := listDataSets(to); len(earlier) > 0 {
		return fmt.Errorf("%w: the directory already holds shipped data sets; use an empty one", ErrInvalid)
	}
	names, err := listDataSets(g.disk)
	for _, name := range names {
		if err == nil && (archiveDataSet.MatchString(name) || slices.Contains(wanted, name)) {
			err = copyDataSet(g.disk, name, to, name)
		}
	}
	if err == nil && method != ShipLogs {
		err = g.copyDB2(to, true /* coordinated */)
	}
	if err := errors.Join(err, to.SyncDir(dasdDir)); err != nil {
		return fmt.Errorf("shipping the data sets of %s: %w", g.Spec.Name, err)
	}
	return writeJSON(to, parametersFile, shipment)
}

// ReadShipment describes the files that [Group.Ship] wrote to from.
func ReadShipment(from fsys.FS) (s Shipment, err error) {
	if err := readJSON(from, parametersFile, &s); err != nil {
		return s, fmt.Errorf("reading the shipped system parameters: %w", err)
	}
	return s, s.Spec.Validate()
}

// CreateSite creates an alternative site on an empty disk from the files that
// [Group.Ship] wrote to from. The site has the shipped data sets and no others. Its members
// are down, its coupling facility is empty, and Db2 is unavailable until
// [Group.RestoreDB2]. Except after [ShipMirror], the members have no XCF entries until
// CSQ5PQSG ADD QMGR. See also [Group.LeaveOldStructures].
func CreateSite(opts Options, from fsys.FS) (*Group, error) {
	shipment, err := ReadShipment(from)
	if err != nil {
		return nil, err
	}
	names, err := listDataSets(from)
	err = errors.Join(err, opts.Disk.MkdirAll(dasdDir), opts.Disk.MkdirAll(migratedDir))
	for i := 0; err == nil && i < len(names); i++ {
		err = copyDataSet(from, names[i], opts.Disk, names[i])
	}
	site := state{Spec: shipment.Spec, Created: shipment.Created}
	for _, m := range shipment.Members {
		queues := map[string]*queue{}
		for _, name := range m.Queues {
			queues[name] = &queue{Name: name, MaxDepth: m.MaxDepths[name]}
		}
		site.Members = append(site.Members, &member{
			Name: m.Name, Number: m.Number, Queues: queues, ManagerAttributes: m.ManagerAttributes,
			DB2Down: site.Spec.IsGroup(), NoXCFEntry: site.Spec.IsGroup() && shipment.Method != ShipMirror,
		})
	}
	if err := errors.Join(err, opts.Disk.SyncDir(dasdDir), writeJSON(opts.Disk, configFile, &site)); err != nil {
		return nil, fmt.Errorf("creating the alternative site of %s: %w", site.Spec.Name, err)
	}
	g, err := Open(opts) // without a memory file, as after a power failure
	if err != nil {
		return nil, err
	}
	return g, g.Resume()
}

// RestoreDB2 restores the definitions of structures and shared queues from the copy of the
// Db2 tables, and makes Db2 available. The recoverable structures are then in the failed
// state. After [ShipLogs], their recovery also needs [Group.RestoreBackupTable].
func (g *Group) RestoreDB2() error {
	return g.update(func() error {
		if m := g.anyMember(); m != nil {
			return fmt.Errorf("%w: Db2 cannot be restored while %s is active; stop all members first", ErrInvalid, m.Name)
		}
		tables, err := g.readDB2Copy()
		if err != nil {
			return err
		}
		for _, s := range tables.Structures {
			for _, d := range s.DataSets {
				if g.member(d.Owner) == nil {
					return fmt.Errorf("%w: the copy of Db2 still has the removed member %s; copy Db2 again at the primary site", ErrInvalid, d.Owner)
				}
			}
		}
		g.Structures = tables.Structures
		g.restorePointers()
		for _, m := range g.Members {
			m.DB2Down = false
			m.UnitsUnknown = true
			m.log.loadBSDS()
		}
		g.deallocateStructures()
		for _, s := range g.sortedStructures() {
			if err := s.allocateDataSets(); err != nil { // for members that were added since the copy
				return err
			}
			if !tables.Coordinated {
				s.Since = 0
				s.Backup = nil
			}
			if s.Recover {
				s.FailedAt = g.now()
			}
			for _, d := range s.DataSets {
				d.Unformatted = true
			}
		}
		return nil
	})
}

// undefined reports whether the data set has yet to be defined at an alternative site.
func (s *smds) undefined() bool {
	if !s.Unformatted {
		return false
	}
	_, err := locate(s.structure.group.disk, s.name())
	return err != nil
}

// formatNewDataSets formats the shared message data sets that no recovery will format.
func (g *Group) formatNewDataSets() (err error) {
	for _, s := range g.sortedStructures() {
		for _, d := range s.DataSets {
			if !s.Recover && d.Unformatted && !d.undefined() {
				err = errors.Join(err, d.format())
			}
		}
	}
	return err
}

// RestoreBackupTable restores CSQ.ADMIN_B_STRBACKUP from the copy of the Db2 tables.
func (g *Group) RestoreBackupTable() error {
	return g.update(func() error {
		tables, err := g.readDB2Copy()
		for _, copied := range sortedValues(tables.Structures) {
			s := g.Structures[copied.Name]
			if s == nil {
				return fmt.Errorf("%w: Db2 has no structure %s; restore Db2 first", ErrInvalid, copied.Name)
			}
			s.Since = copied.Since
			s.Backup = copied.Backup
		}
		g.retryAutoRecovery()
		return err
	})
}

// suspendLog runs SUSPEND QMGR LOG, which freezes the member's data sets so that they can
// be copied, and RESUME QMGR LOG.
func (m *member) suspendLog(c *mqscsim.Call) error {
	if !c.Has("LOG") {
		c.Fail(mqscsim.Errorf("CSQ9009E", "'LOG' or 'FACILITY' not specified"))
	}
	c.RequireNoName()
	if c.Err != nil {
		return c.Err
	}
	if c.Verb == "RESUME" {
		m.LogSuspended = false
		m.issue("CSQJ373I", "UPDATE ACTIVITY RESUMED FOR %s", m.Name)
		return nil
	}
	if err := errors.Join(m.force(), m.checkpoint()); err != nil {
		return err
	}
	m.LogSuspended = true
	m.issue("CSQJ372I", "UPDATE ACTIVITY SUSPENDED FOR %s AT RBA %016X", m.Name, m.EndRBA)
	return nil
}
