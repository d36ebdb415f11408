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

// processTree tracks a plugin's process and all its descendants, so that they can be
// measured and killed. These terms are used:
//   - The host is this process, which starts the plugins.
//   - The leader is the plugin's own process. It leads a new session (setsid(2)).
//   - The [marker] is a pair of environment variables that the leader and its descendants
//     inherit. It names the host and the plugin's socket directory.
//   - A process is adopted if its parent has exited and Linux has made it a child of the
//     host. Linux does so because the host is a subreaper (prctl(2)) while plugins run.
//
// Descendants of the leader are members of the tree. An adopted process is a member,
// along with its descendants, if it is in the leader's session, has the tree's marker,
// was a member in an earlier scan, or holds one of the plugin's pipes. Any other adopted
// process is a member only if nothing but a plugin could have started it. Otherwise it is
// not touched, because it might be a queue manager that one of the agent's commands
// started.
type processTree struct {
	marker marker

	mu           sync.Mutex
	leader       int // PID; 0 before the start
	leaderAlive  bool
	pipes        []string       // the plugin's pipes, as returned by pipeNames
	memberStarts map[int]uint64 // start times, by PID, of the members found by earlier scans
}

// allTrees is the registry of this process's plugin process trees.
var allTrees struct {
	scanMu sync.Mutex // serializes scans

	mu                 sync.Mutex
	trees              []*processTree
	launchesBegun      int // never decreases, so a scan can tell that a launch began meanwhile
	launchesInProgress int
}

// newProcessTree registers an empty tree. The caller must call release.
func newProcessTree(m marker) *processTree {
	t := &processTree{marker: m, memberStarts: make(map[int]uint64)}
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

// launch calls start, which starts the plugin and returns the leader's PID. Until start
// returns, the new process is a child of the host that belongs to no tree. launch updates
// the counters in allTrees so that a concurrent scan does not mistake it for an adopted
// process.
func (t *processTree) launch(pipes []*os.File, start func() (pid int, err error)) error {
	allTrees.mu.Lock()
	allTrees.launchesBegun++
	allTrees.launchesInProgress++
	allTrees.mu.Unlock()
	pid, err := start()
	t.mu.Lock()
	if t.leader = pid; err == nil {
		t.leaderAlive = true
		t.pipes = pipeNames(pipes)
	}
	t.mu.Unlock()
	allTrees.mu.Lock()
	allTrees.launchesInProgress--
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
	byLeaderPID        map[int]*processTree
	bySocketDir        map[string]*processTree
	launchesBegun      int
	noLaunchInProgress bool // if false, a child of the host may be a leader that is not yet in byLeaderPID
}

func snapshotTrees() treesSnapshot {
	allTrees.mu.Lock()
	defer allTrees.mu.Unlock()
	snapshot := treesSnapshot{
		byLeaderPID:        map[int]*processTree{},
		bySocketDir:        map[string]*processTree{},
		launchesBegun:      allTrees.launchesBegun,
		noLaunchInProgress: allTrees.launchesInProgress == 0,
	}
	for _, t := range allTrees.trees {
		t.mu.Lock()
		if t.leader != 0 {
			snapshot.byLeaderPID[t.leader] = t
		}
		t.mu.Unlock()
		snapshot.bySocketDir[t.marker.dir] = t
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
	// List the host's children between two snapshots, to detect a launch that overlaps
	// with the listing.
	before := snapshotTrees()
	childPIDs := children(self.pid)
	after := snapshotTrees()
	after.noLaunchInProgress = before.noLaunchInProgress && after.launchesBegun == before.launchesBegun
	var roots []int
	if leader := t.leaderPID(); leader != 0 {
		roots = append(roots, leader)
	}
	var found []proc
	for _, pid := range childPIDs {
		child, err := readProc(pid)
		switch {
		case err != nil:
			// The child is gone.
		case before.byLeaderPID[pid] != nil, after.byLeaderPID[pid] != nil:
			// The child is the leader of this or another tree.
		case child.parent != self.pid:
			// The child has exited, and an unrelated process now has its PID.
		case child.session == self.session && !child.zombie:
			// Plugins have their own sessions. This is, for example, a command that
			// another package is running.
		case child.zombie && (!after.noLaunchInProgress || !isAdopted(child, self)):
			// Other code in this process may be waiting for the child, so do not reap it.
		case child.zombie && reap(pid):
			// The child was adopted and has now been reaped.
		case t.owns(child, after):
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
	start, known := t.memberStarts[child.pid]
	leader, pipes := t.leader, t.pipes
	t.mu.Unlock()
	if known && start == child.start || leader != 0 && child.session == leader {
		return true
	}
	// The process is in another plugin's session, or runs as another user.
	if trees.byLeaderPID[child.session] != nil || !runsAsCurrentUser(child.pid) {
		return false
	}
	switch m, err := readMarker(child.pid); {
	case err != nil:
		return false
	// A process with a marker is a member if the marker is this tree's. The tree also
	// takes over processes that a stopped plugin of the same host has left behind.
	case m.dir != "":
		return m.dir == t.marker.dir || m.host == t.marker.host && trees.bySocketDir[m.dir] == nil
	}
	// The process has no marker. During a launch it could be the newly forked plugin,
	// which briefly holds all of the host's descriptors, so it is left alone. Otherwise
	// it is a member if it holds one of the plugin's pipes, or if only a plugin can have
	// started it. That requires that the agent has never run a command (procgroup.Used).
	return trees.noLaunchInProgress && (holdsPipe(child.pid, pipes) || !procgroup.Used() && subreaper.cameFromPlugin(child))
}

// remember records the members found and forgets those that have exited.
func (t *processTree) remember(found []proc) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, p := range found {
		t.memberStarts[p.pid] = p.start
	}
	for pid, start := range t.memberStarts {
		if p, err := readProc(pid); err != nil || p.start != start {
			delete(t.memberStarts, pid)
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

// pipeNames returns the link targets of pipes as they appear in /proc/PID/fd, such as
// "pipe:[12345]".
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

// subreaperState records the situation before the first plugin started. It is needed to
// tell whether an adopted process can have an origin other than a plugin.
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
		_ = unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) // best effort: fails before Linux 3.4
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
