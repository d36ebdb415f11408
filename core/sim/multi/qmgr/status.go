package qmgr

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"time"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/wal"
)

// This file supplies the values that MQ's DISPLAY commands show. Names in capitals in the
// comments are the attribute names in the output of those commands.

// Status holds the values of DISPLAY QMSTATUS ALL.
type Status struct {
	Name    string
	State   State
	Release string
	// Started is the time of the last start in the system's time zone, or zero.
	Started time.Time
	// Connections is the number of connected applications (CONNS).
	Connections int
	// Host, Installation and InstallationPath are HOSTNAME, INSTNAME and INSTPATH.
	Host, Installation, InstallationPath string
	// CurrLog is the extent being written. RecLog and MediaLog are the oldest extents
	// that restart and media recovery needed at the last checkpoint. All three are empty
	// for a circular log and before the first checkpoint.
	CurrLog, RecLog, MediaLog string
	// LogPath is the absolute path of the extent directory, including "active".
	LogPath string
	// Log is the status of the log itself, such as ARCHLOG and the sizes in MB.
	Log extents.Status
	// DiskLSN (DISKLSN) is the position up to which the log has been written to disk.
	// LogStart and LogStartTime (LOGSTRL, LOGSTRDA and LOGSTRTI) identify the record at
	// which the last start began to replay the log. They advance at every restart, as
	// they do in published output of MQ 9.4.2.
	DiskLSN, LogStart wal.LSN
	LogStartTime      time.Time
	// Checkpoints, CheckpointOperations and CheckpointBytes are CHKPTCNT, CHKPTOPS and
	// CHKPTSZ: checkpoints since the start, and operations and bytes since the last
	// checkpoint. IBM does not document exactly what they count.
	Checkpoints, CheckpointOperations, CheckpointBytes int64
	// DataPath is the absolute path of the data directory. DataSize and DataUsed (QMFSSZ
	// and QMFSUSE) describe its file system in bytes, and are 0 if unknown.
	DataPath           string
	DataSize, DataUsed int64
}

// Connection is one entry of DISPLAY CONN: an application and its unit of work.
type Connection struct {
	ID          string // CONN: 16 hexadecimal digits
	Application string // APPLTAG
	User        string // USERID
	PID, TID    int
	// Unit is the unit of work number, or 0. UnitState is NONE, ACTIVE or PREPARED.
	// URType names the kind of coordinator, QMGR or XA. QMURID is the queue manager's ID
	// for the unit, and XID (EXTURID) is its ID in a global transaction.
	Unit      uint64
	UnitState string
	URType    string
	QMURID    string
	XID       []byte
	// Since is when the unit of work began (UOWSTDA, UOWSTTI).
	Since time.Time
	// UOWLog is the extent that holds the unit's first record; it is empty if there is no
	// record or the log is circular. UOWLogTime is the time of that record (UOWLOGDA,
	// UOWLOGTI).
	UOWLog     string
	UOWLogTime time.Time
	// number of changes that the unit of work has made
	Changes int
}

// QueueStatus is one entry of DISPLAY QSTATUS TYPE(QUEUE).
type QueueStatus struct {
	Name        string
	Depth       int // messages whose put is committed
	Current     int // CURDEPTH: includes uncommitted puts, excludes uncommitted gets
	Uncommitted int // UNCOM is YES when there are any
	// Putting and Getting (OPPROCS and IPPROCS) count the applications that have the
	// queue open for output and for input. Only applications with a unit of work are
	// counted.
	Putting, Getting int
	// FileBytes is the size of the queue file, which CURFSIZE shows in MB. MaxFile is
	// CURMAXFS, its maximum size in MB.
	FileBytes, MaxFile int64
	// MediaLog is the extent that holds the queue's media recovery record. It is empty if
	// the log is circular or the queue is not media-recoverable.
	MediaLog         string
	MediaTime        time.Time
	Damaged          bool
	MediaRecoverable bool
}

// Transaction is a unit of work as the command dspmqtrn (display transactions) shows it.
type Transaction struct {
	Number      uint64
	Prepared    bool
	Application string
	XID         []byte
	// Internal is set if the queue manager itself is the coordinator. Units with an
	// external coordinator are resolved with the command rsvmqtrn.
	Internal bool
	Started  time.Time
	UOWLog   string
	Changes  int
}

// recoveryPoint is a log position with its extent and time.
type recoveryPoint struct {
	LSN    wal.LSN
	Extent string
	Time   time.Time
}

// recoveryPoints holds the oldest log positions that restart and media recovery needed at
// the last checkpoint, and the time of that checkpoint.
type recoveryPoints struct {
	Restart, Media recoveryPoint
	Published      time.Time
}

// EngineStatus returns the engine's current status. Unlike in [Manager.Status], its
// recovery points may be newer than the last checkpoint. It is meant for tests.
func (m *Manager) EngineStatus() (engine.Status, error) {
	m.lifecycleMu.RLock()
	defer m.lifecycleMu.RUnlock()
	if m.engine == nil {
		return engine.Status{}, ErrNotRunning
	}
	return m.engine.Status(), nil
}

// Status returns the values of DISPLAY QMSTATUS ALL. The queue manager need not be
// running.
func (m *Manager) Status() Status {
	state := m.currentState()
	status := Status{
		Name: m.name, State: state.State, Release: m.level.String(), Started: m.localTime(state.Started),
		Host: m.site.Host, Installation: m.site.Installation, InstallationPath: m.site.installationPath(),
		LogPath: m.LogPath(), DataPath: m.DataPath(),
	}
	status.DataSize, status.DataUsed = m.diskUsage(m.dataDir)
	snap := m.snapshot()
	if snap == nil {
		return status
	}
	status.Connections = len(m.connections(snap))
	status.Log = snap.Log
	if m.isLinear() {
		status.CurrLog, status.RecLog, status.MediaLog = snap.Log.Current, snap.Points.Restart.Extent, snap.Points.Media.Extent
	}
	status.DiskLSN, status.LogStart, status.LogStartTime = snap.Durable, snap.Log.StartedLSN, m.localTime(snap.Log.Started)
	if state.LogStart != 0 { // older versions of the simulator did not save LogStart
		status.LogStart, status.LogStartTime = wal.LSN(state.LogStart), m.localTime(state.LogStartTime)
	}
	status.Checkpoints, status.CheckpointOperations, status.CheckpointBytes = snap.Checkpoints, snap.Operations, snap.Bytes
	return status
}

// Suspended reports whether the queue manager is waiting for [Manager.Resume].
func (m *Manager) Suspended() bool { return m.currentState().Suspended }

// State returns the state of the queue manager.
func (m *Manager) State() State { return m.currentState().State }

// Connections returns the applications that have a unit of work, oldest first. These
// include any application that keeps RECLOG from advancing.
func (m *Manager) Connections() []Connection {
	snap := m.snapshot()
	if snap == nil {
		return nil
	}
	return m.connections(snap)
}

func (m *Manager) connections(snap *snapshot) []Connection {
	conns := make([]Connection, 0, len(snap.Units))
	for _, u := range snap.Units {
		c := Connection{
			ID:          fmt.Sprintf("%08X%08X", crc32.ChecksumIEEE([]byte(m.name)), uint32(u.ID)),
			Application: snap.Applications[u.ID], User: "app",
			PID: m.pid(u.ID), TID: 1,
			Unit: u.ID, UnitState: unitState(u), URType: "QMGR", QMURID: fmt.Sprintf("0.%d", u.ID),
			XID: u.XID, Changes: u.Changes,
		}
		if len(u.XID) > 0 {
			c.URType = "XA"
		}
		if u.First.LSN != 0 {
			c.Since, c.UOWLogTime = m.localTime(u.First.Time), m.localTime(u.First.Time)
			c.UOWLog = snap.Extents[u.First.LSN]
		}
		conns = append(conns, c)
	}
	return conns
}

func unitState(u engine.UnitInfo) string {
	switch {
	case u.Prepared:
		return "PREPARED"
	case u.First.LSN != 0 || u.Changes > 0:
		return "ACTIVE"
	}
	return "NONE"
}

// Transactions implements dspmqtrn -a. It returns the open units of work that have
// written to the log, oldest first.
func (m *Manager) Transactions() []Transaction {
	snap := m.snapshot()
	if snap == nil {
		return nil
	}
	var transactions []Transaction
	for _, u := range snap.Units {
		if u.First.LSN == 0 {
			continue
		}
		transactions = append(transactions, Transaction{
			Number: u.ID, Prepared: u.Prepared, Application: snap.Applications[u.ID], XID: u.XID,
			Internal: m.isOwnXID(u.XID), Started: m.localTime(u.First.Time), UOWLog: snap.Extents[u.First.LSN], Changes: u.Changes,
		})
	}
	return transactions
}

// maxFileMB returns the maximum size of a queue file in MB. The default has not been
// checked against IBM's documentation.
func maxFileMB(attributes map[string]string) int64 {
	if n, err := strconv.ParseInt(attributes["MAXFSIZE"], 10, 64); err == nil {
		return n
	}
	return 2_088_960
}

// QueueStatus returns the status of the local queues, sorted by name: DISPLAY QSTATUS
// TYPE(QUEUE).
func (m *Manager) QueueStatus() []QueueStatus {
	snap := m.snapshot()
	if snap == nil {
		return nil
	}
	var queues []QueueStatus
	for _, object := range snap.Objects {
		if object.Ref.Kind != engine.Queue {
			continue
		}
		status := QueueStatus{
			Name: object.Ref.Name, Depth: object.Depth, Current: object.Current, FileBytes: object.FileBytes, MaxFile: maxFileMB(object.Attributes),
			Putting: snap.Users[object.Ref.Name].Putting, Getting: snap.Users[object.Ref.Name].Getting, Uncommitted: object.Uncommitted, Damaged: object.Damaged,
			MediaRecoverable: object.Recoverable,
		}
		if status.MediaRecoverable {
			status.MediaLog, status.MediaTime = snap.Extents[object.Media.LSN], m.localTime(object.Media.Time)
		}
		queues = append(queues, status)
	}
	slices.SortFunc(queues, func(a, b QueueStatus) int { return cmp.Compare(a.Name, b.Name) })
	return queues
}
