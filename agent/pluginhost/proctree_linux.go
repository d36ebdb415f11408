package pluginhost

import (
	"fmt"
	"os"
	"slices"
	"sync"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/mqhk/mqhk/internal/procgroup"
)

// processTree tracks a plugin's process (the leader, since it leads its own session) and
// all its descendants, so that they can be measured and killed. While plugins run, the
// host, which is this process, is a subreaper: Linux reparents orphaned descendants to
// it. Such a process is called adopted. A descendant is therefore found even if it
// changed its session and environment and lost its parent.
//
// A process is a member of the tree if it is in the leader's session, has the tree's
// [marker] in its environment, was seen as a descendant earlier, or holds one of the
// plugin's pipes. Any other adopted process is attributed to the plugin only if nothing
// else could have started it. Otherwise it is not touched, because it might be a queue
// manager that one of the agent's commands started.
type processTree struct {
	marker marker

	mu          sync.Mutex
	leader      int // PID; 0 before the start
	leaderAlive bool
	pipes       []string       // the plugin's pipes, as returned by pipeNames
	known       map[int]uint64 // start time of each known member, by PID
}

// allTrees is the registry of this process's plugin process trees.
var allTrees struct {
	scanMu sync.Mutex // serializes scans

	mu        sync.Mutex
	trees     []*processTree
	launches  int // total number of launches begun
	launching int // number of launches in progress
}

// newProcessTree registers an empty tree. The caller must call release.
func newProcessTree(m marker) *processTree {
	t := &processTree{marker: m, known: make(map[int]uint64)}
	allTrees.mu.Lock()
	defer allTrees.mu.Unlock()
	if len(allTrees.trees) == 0 {
		subreaper.enable()
	}
	allTrees.trees = append(allTrees.trees, t)
	return t
}

// release unregisters the tree, whose processes should all have exited.
func (t *processTree) release() {
	allTrees.mu.Lock()
	defer allTrees.mu.Unlock()
	allTrees.trees = slices.DeleteFunc(allTrees.trees, func(other *processTree) bool { return other == t })
	if len(allTrees.trees) == 0 {
		subreaper.disable()
	}
}

// launch calls start, which returns the leader's PID. It counts launches so that a scan
// does not mistake a newly forked process for an orphan.
func (t *processTree) launch(pipes []*os.File, start func() (pid int, err error)) error {
	allTrees.mu.Lock()
	allTrees.launches++
	allTrees.launching++
	allTrees.mu.Unlock()
	pid, err := start()
	t.mu.Lock()
	if t.leader = pid; err == nil {
		t.leaderAlive = true
		t.pipes = pipeNames(pipes)
	}
	t.mu.Unlock()
	allTrees.mu.Lock()
	allTrees.launching--
	allTrees.mu.Unlock()
	return err
}

// leaderExited records that the leader has exited. It must be called before the leader is
// reaped, since the leader's PID can then be reused.
func (t *processTree) leaderExited() {
	allTrees.scanMu.Lock()
	defer allTrees.scanMu.Unlock()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.leaderAlive = false
}

// treesSnapshot is a snapshot of allTrees.
type treesSnapshot struct {
	leaders  map[int]*processTree    // by PID of the leader
	markers  map[string]*processTree // by socket directory in the marker
	launches int
	stable   bool // no launch was in progress
}

func snapshotTrees() treesSnapshot {
	allTrees.mu.Lock()
	defer allTrees.mu.Unlock()
	snapshot := treesSnapshot{map[int]*processTree{}, map[string]*processTree{}, allTrees.launches, allTrees.launching == 0}
	for _, t := range allTrees.trees {
		t.mu.Lock()
		if t.leader != 0 {
			snapshot.leaders[t.leader] = t
		}
		t.mu.Unlock()
		snapshot.markers[t.marker.dir] = t
	}
	return snapshot
}

// scan returns the members of the tree, other than the leader, that are running or cannot
// be reaped yet. It also reaps zombies that this process has adopted.
func (t *processTree) scan() []proc {
	allTrees.scanMu.Lock()
	defer allTrees.scanMu.Unlock()
	self, err := readProc(os.Getpid())
	if err != nil {
		return nil // no /proc
	}
	before := snapshotTrees()
	childPIDs := children(self.pid)
	after := snapshotTrees()
	after.stable = before.stable && after.launches == before.launches
	var roots []int
	if leader := t.leaderPID(); leader != 0 {
		roots = append(roots, leader)
	}
	var found []proc
	for _, pid := range childPIDs {
		child, err := readProc(pid)
		switch {
		case err != nil, before.leaders[pid] != nil, after.leaders[pid] != nil: // gone, or a plugin's leader
		case child.parent != self.pid: // the PID was reused
		case child.session == self.session && !child.zombie: // for example a command run by another package
		case child.zombie && (!after.stable || !isAdopted(child, self) || reap(pid)): // not ours to reap, or reaped now
		case t.owns(child, after): // adopted, and a member of this tree
			found, roots = append(found, child), append(roots, pid)
		}
	}
	for _, p := range descendants(roots...) {
		if !p.zombie { // a zombie is reaped by its parent, or by the host after adoption
			found = append(found, p)
		}
	}
	t.remember(found)
	return found
}

// isAdopted reports whether child was reparented to this process. The children that this
// process starts and waits for itself are in its session, and are either in its process
// group or lead a group of their own (see internal/procgroup).
func isAdopted(child, self proc) bool {
	return child.session != self.session || child.group != child.pid && child.group != self.group
}

// owns reports whether an adopted process belongs to the tree.
func (t *processTree) owns(child proc, trees treesSnapshot) bool {
	t.mu.Lock()
	start, known := t.known[child.pid]
	leader, pipes := t.leader, t.pipes
	t.mu.Unlock()
	if known && start == child.start || leader != 0 && child.session == leader {
		return true
	}
	if trees.leaders[child.session] != nil || !runsAsCurrentUser(child.pid) {
		return false
	}
	switch m, err := readMarker(child.pid); {
	case err != nil:
		return false
	// The process belongs to this tree, or to a plugin of this host that has already been
	// stopped.
	case m.dir != "":
		return m.dir == t.marker.dir || m.host == t.marker.host && trees.markers[m.dir] == nil
	}
	// The process has no marker. While a launch is in progress, it could be the newly
	// forked plugin, which holds all of the host's descriptors. Otherwise it is a member
	// if it holds one of the plugin's pipes, or if the agent has run no command that
	// could have started it.
	return trees.stable && (holdsPipe(child.pid, pipes) || !procgroup.Used() && subreaper.cameFromPlugin(child))
}

// remember records the members found and forgets those that have exited.
func (t *processTree) remember(found []proc) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, p := range found {
		t.known[p.pid] = p.start
	}
	for pid, start := range t.known {
		if p, err := readProc(pid); err != nil || p.start != start {
			delete(t.known, pid)
		}
	}
}

// leaderPID returns the leader's PID, or 0 if it is not running.
func (t *processTree) leaderPID() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.leaderAlive {
		return 0
	}
	return t.leader
}

// residentBytes returns the total resident memory of the tree.
func (t *processTree) residentBytes() int64 {
	var sum int64
	if leader := t.leaderPID(); leader != 0 {
		sum = residentBytes(leader)
	}
	for _, p := range t.scan() {
		sum += residentBytes(p.pid)
	}
	return sum
}

// killDescendants kills all members except the leader, until two consecutive scans find
// none. It fails after timeout if a process does not exit or new ones keep appearing.
func (t *processTree) killDescendants(timeout time.Duration) error {
	deadline := time.Now().Add(timeout)
	for emptyScans := 0; emptyScans < 2; {
		remaining := t.scan()
		if len(remaining) == 0 {
			emptyScans++
			continue
		}
		emptyScans = 0
		for _, p := range remaining {
			p.kill()
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("descendant process %d is still running, or new ones keep appearing", remaining[0].pid)
		}
		time.Sleep(time.Millisecond)
	}
	return nil
}

// pipeNames returns the link targets of pipes as they appear in /proc/PID/fd.
func pipeNames(pipes []*os.File) []string {
	var targets []string
	for _, pipe := range pipes {
		if name, err := os.Readlink(fmt.Sprintf("/proc/self/fd/%d", pipe.Fd())); err == nil {
			targets = append(targets, name)
		}
	}
	return targets
}

// holdsPipe reports whether a process has one of the pipes open.
func holdsPipe(pid int, pipes []string) bool {
	fds, _ := readDirNames(procPath(pid, "fd")) // fails without permission or if the process has exited
	return slices.ContainsFunc(fds, func(fd string) bool {
		name, err := os.Readlink(procPath(pid, "fd/"+fd))
		return err == nil && slices.Contains(pipes, name)
	})
}

// subreaper makes this process adopt orphaned descendants (PR_SET_CHILD_SUBREAPER) while
// any plugin is running. allTrees.mu guards enable and disable.
var subreaper subreaperState

type subreaperState struct {
	wasEnabled    bool           // the process was a subreaper before, so adopted processes may have any origin
	priorChildren map[int]uint64 // start times, by PID, of children that predate the plugins
}

func (s *subreaperState) enable() {
	var enabled int
	if unix.Prctl(unix.PR_GET_CHILD_SUBREAPER, uintptr(unsafe.Pointer(&enabled)), 0, 0, 0) == nil {
		s.wasEnabled = enabled != 0
	}
	s.priorChildren = make(map[int]uint64)
	for _, pid := range children(os.Getpid()) {
		if p, err := readProc(pid); err == nil {
			s.priorChildren[pid] = p.start
		}
	}
	if !s.wasEnabled {
		_ = unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) // fails before Linux 3.4; see docs/limits.md
	}
}

func (s *subreaperState) disable() {
	if !s.wasEnabled {
		_ = unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 0, 0, 0, 0)
	}
}

// cameFromPlugin reports whether an adopted child can only have come from a plugin. It
// returns false if the host is PID 1, which adopts every orphan in its container.
func (s *subreaperState) cameFromPlugin(child proc) bool {
	start, existed := s.priorChildren[child.pid]
	return os.Getpid() != 1 && !s.wasEnabled && !(existed && start == child.start)
}

// reap reaps an exited child. It returns false while some of the child's threads are
// still exiting.
func reap(pid int) bool {
	reaped, err := unix.Wait4(pid, nil, unix.WNOHANG, nil)
	return reaped == pid || err != nil
}
