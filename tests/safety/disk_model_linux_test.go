package safety

import (
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// straceFlags make strace print each successful call on one line when it returns, with its
// data and the paths of its descriptors. Not every architecture has the calls marked with ?.
var straceFlags = []string{
	"-f", "--seccomp-bpf", "-qq", "-z", "-y", "-x", "-s", "65536", "-e", "signal=none", "-e",
	"trace=?open,openat,mkdirat,?renameat,renameat2,linkat,?unlink,unlinkat," +
		"write,writev,pwrite64,ftruncate,sendfile,splice,copy_file_range,fsync,fdatasync",
}

// reportFile is the standard output of mqhk.
const reportFile = "stdout"

var (
	// callPattern is not anchored, because a thread that exits can leave "PID ???(" before a call.
	callPattern = regexp.MustCompile(`\d+ +(\w+)\((.*)\) += \d+`)
	// operandPattern matches a name, and the directory that it is relative to.
	operandPattern = regexp.MustCompile(`(?:<([^>]*)>, )?"([^"]*)"`)
	fdPattern      = regexp.MustCompile(`<([^>]*)>`)

	// scratchFile matches the files that nothing reads after a power failure.
	scratchFile = regexp.MustCompile(`(-shm|-journal|\.part|\.new|lock)$|/(\.mqhk-restore-|new-)[^/]*$`)
	// mayReturn matches the files whose deletion need not be durable, because it is repeated.
	mayReturn = regexp.MustCompile(`/pending/|-wal$|\.TRC$`)
	// subjectPattern finds what a file belongs to. An extent, its copy, the manifest and the
	// marker of a write have one subject, and so have the ledger's files.
	subjectPattern = regexp.MustCompile(`S\d{7}|DIAGNOSTICS|AMQ1|^ledger\.`)
)

// diskModel follows what a power failure could lose: the content of a file until the file is
// synced, and a new or deleted name until its directory is. It checks these rules:
//
//  1. A file is synced before it gets its final name.
//  2. The names of one subject become durable in the order in which they change.
//  3. Before an extent, a diagnostic file or a copy is deleted, all that was written is durable,
//     and the durable part of the ledger has the intent.
//  4. The ledger does not record a deletion as done before it is durable.
//  5. Everything is durable when the report begins, and when the command ends.
type diskModel struct {
	t       *testing.T
	root    string
	ignored string // a directory that mqhk does not write

	unsyncedContent map[string]bool
	unsyncedNames   map[string]bool // true if created, false if deleted
	ledger          map[string][]byte
	syncedLedger    map[string][]byte
	events          []string // of the last command, such as "delete S0000001.LOG"
}

func newDiskModel(t *testing.T, root, ignored string) *diskModel {
	return &diskModel{
		t: t, root: root, ignored: ignored,
		unsyncedContent: map[string]bool{}, unsyncedNames: map[string]bool{},
		ledger: map[string][]byte{}, syncedLedger: map[string][]byte{},
	}
}

// replay follows the output of strace for one command.
func (d *diskModel) replay(trace string) {
	d.events = nil
	for line := range strings.Lines(trace) {
		if !strings.Contains(line, d.root) {
			continue
		}
		match := callPattern.FindStringSubmatch(line)
		if match == nil {
			d.t.Fatalf("cannot parse %.300q", line)
		}
		d.follow(match[1], match[2])
	}
	d.wantDurable("the command ends", d.unsynced())
}

func (d *diskModel) follow(call, args string) {
	paths := pathsOf(call, args)
	path := paths[len(paths)-1]
	if !strings.HasPrefix(path+"/", d.root+"/") || strings.HasPrefix(path, d.ignored) {
		return
	}
	switch call {
	case "open", "openat":
		if strings.Contains(args, "O_CREAT") && !isWAL(path) { // SQLite passes it for an existing file too
			d.create(path)
		}
		if strings.Contains(args, "O_RDONLY") && strings.HasSuffix(path, ".part") {
			d.events = append(d.events, "read "+filepath.Base(path))
		}
	case "mkdirat":
		d.create(path)
	case "renameat", "renameat2", "linkat":
		d.publish(paths[0], path)
	case "unlink", "unlinkat":
		d.remove(path)
	case "fsync", "fdatasync":
		d.sync(path)
	default:
		d.write(call, path, args)
	}
}

// pathsOf returns the files that a call names. The last is the one that it changes.
func pathsOf(call, args string) []string {
	switch call {
	case "write", "writev", "pwrite64", "ftruncate", "sendfile", "fsync", "fdatasync":
		return fdPattern.FindStringSubmatch(args)[1:]
	case "splice", "copy_file_range":
		return fdPattern.FindAllStringSubmatch(args, 2)[1][1:]
	}
	var paths []string
	for _, match := range operandPattern.FindAllStringSubmatch(args, 2) {
		dir, name := match[1], match[2]
		if filepath.IsAbs(name) {
			dir = ""
		}
		paths = append(paths, filepath.Join(dir, name))
	}
	return paths
}

func (d *diskModel) write(call, path, args string) {
	if filepath.Base(path) == reportFile {
		d.wantDurable("the report begins", d.unsynced())
		d.events = append(d.events, "report")
		return
	}
	d.unsyncedContent[path] = true
	if call != "pwrite64" || filepath.Base(filepath.Dir(path)) != "ledger" {
		return
	}
	content, exists := d.ledger[path]
	if !exists && isWAL(path) {
		d.create(path)
	}
	data, err := strconv.Unquote(args[strings.Index(args, `"`) : strings.LastIndex(args, `"`)+1])
	if err != nil {
		d.t.Fatalf("cannot parse the data in %.300q", args)
	}
	offset, err := strconv.Atoi(args[strings.LastIndex(args, " ")+1:])
	if err != nil {
		d.t.Fatal(err)
	}
	growth := max(0, offset+len(data)-len(content))
	content = append(content, make([]byte, growth)...)
	copy(content[offset:], data)
	d.ledger[path] = content
}

func (d *diskModel) create(path string) {
	if scratchFile.MatchString(path) {
		return
	}
	d.checkOrder(path)
	d.unsyncedNames[path] = true
	d.events = append(d.events, "create "+filepath.Base(path))
}

func (d *diskModel) publish(from, to string) {
	if d.unsyncedContent[from] {
		d.wantDurable(filepath.Base(to)+" gets its name", []string{from})
	}
	if content, ok := d.ledger[from]; ok {
		d.ledger[to] = content
		d.syncedLedger[to] = d.syncedLedger[from]
		d.forget(from)
	}
	d.create(to)
}

func (d *diskModel) remove(path string) {
	d.forget(path)
	if scratchFile.MatchString(path) {
		return
	}
	d.checkOrder(path)
	if kind := deletionKind(path); kind != "" {
		// Deletions are synced in batches, and a lease can be renewed at any time.
		written := slices.DeleteFunc(d.unsynced(), func(other string) bool { return d.isDeleted(other) || isWAL(other) })
		d.wantDurable(filepath.Base(path)+" is deleted", written)
		if recordedOutcome(d.t, d.syncedLedger, kind, subjectOf(path)) == "" {
			d.t.Fatalf("%s is deleted without a durable intent", path)
		}
	}
	if !mayReturn.MatchString(path) {
		d.unsyncedNames[path] = false
	}
	d.events = append(d.events, "delete "+filepath.Base(path))
}

func (d *diskModel) forget(path string) {
	delete(d.unsyncedContent, path)
	delete(d.ledger, path)
	delete(d.syncedLedger, path)
}

func (d *diskModel) sync(path string) {
	delete(d.unsyncedContent, path)
	if content, ok := d.ledger[path]; ok {
		d.syncedLedger[path] = slices.Clone(content)
	}
	for name := range d.unsyncedNames {
		if filepath.Dir(name) != path {
			continue
		}
		kind := deletionKind(name)
		if d.isDeleted(name) && kind != "" && recordedOutcome(d.t, d.syncedLedger, kind, subjectOf(name)) == "done" {
			d.wantDurable("the ledger records the deletion as done", []string{name})
		}
		delete(d.unsyncedNames, name)
	}
	d.events = append(d.events, "sync "+filepath.Base(path))
}

// checkOrder checks rule 2 before the name of a file changes.
func (d *diskModel) checkOrder(path string) {
	subject := subjectOf(path)
	if subject == "" {
		return
	}
	related := slices.DeleteFunc(d.unsynced(), func(other string) bool { return subjectOf(other) != subject || isWAL(other) })
	d.wantDurable(filepath.Base(path)+" is created or deleted", related)
}

// isDeleted reports whether a file has a deletion that is not durable yet.
func (d *diskModel) isDeleted(path string) bool {
	isCreated, isUnsynced := d.unsyncedNames[path]
	return isUnsynced && !isCreated
}

// unsynced returns the files whose name or content a power failure could change.
func (d *diskModel) unsynced() []string {
	paths := slices.Sorted(maps.Keys(d.unsyncedNames))
	paths = slices.AppendSeq(paths, maps.Keys(d.unsyncedContent))
	return slices.DeleteFunc(paths, scratchFile.MatchString)
}

func (d *diskModel) wantDurable(when string, unsynced []string) {
	d.t.Helper()
	if len(unsynced) > 0 {
		d.t.Fatalf("%s, but a power failure could still undo the changes to %q", when, unsynced)
	}
}

// deletionKind returns the kind under which "history deletions" must list a file, or "".
func deletionKind(path string) string {
	if strings.HasSuffix(path, staleSuffix) {
		return ""
	}
	return map[string]string{".LOG": "segment", ".TRC": "file", ".json": "copy", ".zst": "copy"}[filepath.Ext(path)]
}

func subjectOf(path string) string { return subjectPattern.FindString(filepath.Base(path)) }

func isWAL(path string) bool { return strings.HasSuffix(path, "-wal") }
