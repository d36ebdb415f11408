package multi

import (
	"errors"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// Files that a queue manager keeps in the extent directory or its parent.
const (
	controlFile  = "amqhlctl.lfh"
	nativeHAFile = "nativeha.ini"
)

// otherProducts lists files that show that a directory holds the log of another product.
// Db2, for example, gives its log files the same names as MQ. A file matches if its name
// in upper case has the prefix or contains the substring; an empty string matches
// nothing.
var otherProducts = []struct {
	product           string
	prefix, substring string
}{
	{product: "Db2", prefix: "SQLOGCTL"},
	{product: "Db2", prefix: "SQLOGMIR"},
	{product: "Db2", prefix: "SQLOGDIR"},
	{product: "Db2", prefix: "SQLLPATH.TAG"},
	{product: "Db2", substring: ".LFH."},
	{product: "Db2", substring: ".GLFH."},
	{product: "Domino", prefix: "NLOGCTRL.LFH"},
	{product: "Domino", substring: ".TXN"},
}

// readDirectory lists the extent directory and verifies that it belongs to the queue
// manager. It sends LOGDIR queries, which return directory listings.
func (r *logReader) readDirectory() {
	path, reported := r.logDirectory()
	r.facts.Log.Directory = path
	r.incarnation.directory = mqini.LogDir(path)
	files, ok := r.listDirectory(path)
	if !ok {
		return
	}
	if _, name := mq.SplitPath(path); name != "active" && !slices.ContainsFunc(files, isExtent) {
		// Extents are in the subdirectory "active", which some MQ versions may omit from
		// LOGPATH.
		r.facts.Log.Directory = mq.JoinPath(path, "active")
		files, ok = r.listDirectory(r.facts.Log.Directory)
		if !ok {
			return
		}
	}
	r.classifyFiles(files)
	r.verifyDirectory(files, reported)
}

// logDirectory returns the extent directory. If neither DISPLAY QMSTATUS nor qm.ini
// reports it, path is the default location and reported is false.
func (r *logReader) logDirectory() (path string, reported bool) {
	fromStatus := mq.CleanPath(r.status.logPath())
	fromIni := mq.CleanPath(r.settings.Path.Value)
	switch {
	case fromStatus != "" && fromIni != "" && !mq.SameLogPath(fromStatus, fromIni):
		r.AddFinding(finding.LogNotIdentified, "DISPLAY QMSTATUS reports LOGPATH(%s), but qm.ini has LogPath=%s", fromStatus, fromIni)
		return fromStatus, true
	case fromStatus != "":
		return fromStatus, true
	case fromIni != "":
		return mqini.ActiveDir(fromIni), true
	}
	return logRoot + mqini.MangledName(r.Target.Name) + "/active", false
}

func (r *logReader) listDirectory(path string) ([]observe.ListedFile, bool) {
	body, ok := r.Require(mq.LogDir, path)
	if !ok {
		return nil, false
	}
	files, err := observe.ParseListing(body)
	if err != nil {
		r.Report(finding.New(finding.ResponseInvalid, "LOGDIR %s: %v", path, err).About(path))
		return nil, false
	}
	return files, true
}

// isExtent reports whether f is a regular file named like an extent.
func isExtent(f observe.ListedFile) bool {
	_, _, err := mq.ParseExtent(f.Name)
	return err == nil && f.Regular()
}

// parseExtentName parses the name of a file in the log directory. Case matters except on
// Windows: on Linux and AIX, s0000001.log is not an extent.
func (l Log) parseExtentName(name string) (mq.ExtentKind, int, bool) {
	kind, number, err := mq.ParseExtent(name)
	caseMatches := name == strings.ToUpper(name) || mq.IsWindowsPath(l.Directory)
	return kind, number, err == nil && caseMatches
}

// classifyFiles separates log extents (Snnnnnnn.LOG), extents kept for reuse
// (Rnnnnnnn.LOG) and foreign files, which are not part of the log. A link or directory
// named like an extent is foreign.
func (r *logReader) classifyFiles(files []observe.ListedFile) {
	windows := mq.IsWindowsPath(r.facts.Log.Directory)
	r.indexByNumber = make(map[int]int, len(files))
	r.listed = make([]Extent, 0, len(files))
	var owner, mode string // copies, so that the extents do not keep the whole listing in memory
	for _, f := range files {
		if f.Owner != owner || f.Mode != mode {
			owner = strings.Clone(f.Owner)
			mode = strings.Clone(f.Mode)
		}
		e := Extent{Name: f.Name, Bytes: f.Bytes, Modified: f.Modified, Owner: owner, Mode: mode}
		kind, number, hasExtentName := r.facts.Log.parseExtentName(f.Name)
		e.Number = number
		switch {
		case !hasExtentName && isExpectedNonExtent(f.Name, windows):
		case !hasExtentName || !f.Regular():
			e.Number = 0
			r.facts.Foreign = append(r.facts.Foreign, e)
		case kind == mq.ReuseExtent:
			r.facts.Reuse = append(r.facts.Reuse, e)
		default:
			e.Name = mq.ExtentName(number)
			if _, duplicate := r.indexByNumber[number]; duplicate {
				r.AddFinding(finding.ResponseInvalid, "LOGDIR %s lists %s twice", r.facts.Log.Directory, e.Name)
				continue
			}
			r.indexByNumber[number] = len(r.listed)
			r.listed = append(r.listed, e)
		}
	}
	byName := func(a, b Extent) int { return strings.Compare(a.Name, b.Name) }
	slices.SortFunc(r.facts.Reuse, byName)
	slices.SortFunc(r.facts.Foreign, byName)
}

// fileSystemEntry matches what a file system, a file server or its client puts in a directory.
var fileSystemEntry = lazyregexp.New(`(?i)^(` + strings.Join([]string{
	`[.~#]snapshots?|\.snaps?|\.zfs|\.ckpt.*|@Recently-Snapshot`,                  // snapshots
	`\.(nfs|__afs|__smb|smbdelete|fuse_hidden)[.0-9a-z]+|cifs[0-9a-f]{3,8}`,       // deleted files that are still open
	`lost\+found|a?quota\.(user|group)|(user|group|fileset)\.quota`,               // repairs and quotas
	`\.etc|\.ifsvar|\.copy_offload|\.vtoc_internal|@eaDir|[#@]recycle|\.trashcan`, // other data of a file server
}, "|") + `)$`)

// isExpectedNonExtent reports whether name is an entry that belongs in the extent
// directory although it is not an extent.
func isExpectedNonExtent(name string, windows bool) bool {
	if windows {
		name = strings.ToLower(name)
	}
	return name == controlFile || name == nativeHAFile || name == "." || name == ".." ||
		fileSystemEntry.MatchString(name)
}

// verifyDirectory verifies that the directory contains the log of this queue manager, not
// that of another product. pathReported is false if the directory is only the default
// location; see logDirectory.
func (r *logReader) verifyDirectory(files []observe.ListedFile, pathReported bool) {
	directory := r.facts.Log.Directory
	if product, name := findOtherProduct(files); product != "" {
		r.Report(finding.New(finding.LogNotIdentified, "%s has a %s log: it contains %s", directory, product, name).About(directory))
	}
	hasControlFile := slices.ContainsFunc(files, func(f observe.ListedFile) bool { return isLogControlFile(f, directory) })
	r.verifyControlFile(hasControlFile, pathReported)
	r.reportForeignFiles()
}

func isLogControlFile(f observe.ListedFile, directory string) bool {
	return f.Regular() && (f.Name == controlFile || mq.IsWindowsPath(directory) && strings.EqualFold(f.Name, controlFile))
}

// verifyControlFile checks that the log control file is in the extent directory or its
// parent. hasControlFile says whether it was found in the extent directory. The parent is
// listed in any case, because its listing provides the extent directory's owner and mode.
func (r *logReader) verifyControlFile(hasControlFile, pathReported bool) {
	parent, name := mq.SplitPath(r.facts.Log.Directory)
	q := mq.Query{Language: mq.LogDir, QueueManager: r.Target.Name, Text: parent}
	response, err := r.Querier.Query(r.Context, q)
	files, parseErr := observe.ParseListing(response.Body)
	switch {
	case errors.As(err, new(*mq.NoResponseError)):
		if !hasControlFile && pathReported {
			r.notChecked("whether %s exists next to the extents (LOGDIR %s)", controlFile, parent)
		} else if !hasControlFile {
			r.notChecked("whether %s contains the log of this queue manager: it is the default path, and no "+
				"source confirms it (LOGPATH of DISPLAY QMSTATUS, LogPath in qm.ini, LOGDIR %s)", r.facts.Log.Directory, parent)
		}
		return
	case hasControlFile && (err != nil || parseErr != nil): // the parent's listing is not essential
	case err != nil:
		r.AddError(q, err)
	case parseErr != nil:
		r.AddFinding(finding.ResponseInvalid, "%s: %v", q, parseErr)
	case !hasControlFile && !slices.ContainsFunc(files, func(f observe.ListedFile) bool { return isLogControlFile(f, parent) }):
		r.Report(finding.New(finding.LogNotIdentified, "%s is neither in %s nor in %s", controlFile, r.facts.Log.Directory, parent).
			WithRemedy("Check that this is the log directory. If the file was moved, move it back; never use that of another queue manager. " +
				"If it is lost, see docs/will-not-start.md#if-there-is-no-copy."))
	}
	for _, f := range files {
		if f.Name == name {
			r.facts.Log.Owner = f.Owner
			r.facts.Log.Mode = f.Mode
		}
	}
}

// findOtherProduct returns the first file that belongs to another product.
func findOtherProduct(files []observe.ListedFile) (product, name string) {
	for _, f := range files {
		upper := strings.ToUpper(f.Name)
		for _, other := range otherProducts {
			if other.prefix != "" && strings.HasPrefix(upper, other.prefix) || other.substring != "" && strings.Contains(upper, other.substring) {
				return other.product, f.Name
			}
		}
	}
	return "", ""
}

// maxListedNames limits the number of file names in a finding.
const maxListedNames = 5

// reportForeignFiles does not warn of directories, because a file system may have its own under any name.
func (r *logReader) reportForeignFiles() {
	if len(r.facts.Foreign) == 0 {
		return
	}
	f := finding.New(finding.ForeignFiles, "%s contains files that do not belong to the queue manager and are ignored: %s",
		r.facts.Log.Directory, joinNames(r.facts.Foreign)).
		WithRemedy("Move them out of this directory; MQ does not read them. You may remove a compressed extent that an old script has left, " +
			"such as S0000001.LOG.gz, if it is older than all recovery points in `mqhk plan --target {target}` and no backup needs it. Otherwise decompress it here.")
	if !slices.ContainsFunc(r.facts.Foreign, func(e Extent) bool { return !strings.HasPrefix(e.Mode, "d") }) {
		f = f.WithSeverity(finding.Info).WithRemedy("Directories can stay.")
	}
	r.Report(f.About(r.facts.Log.Directory))
}

// joinNames returns a comma-separated list of at most maxListedNames file names.
func joinNames(files []Extent) string {
	var names []string
	for _, f := range files[:min(len(files), maxListedNames)] {
		names = append(names, f.Name)
	}
	if more := len(files) - len(names); more > 0 {
		return strings.Join(names, ", ") + " and " + humanize.Count(more, "other")
	}
	return strings.Join(names, ", ")
}

// isListed reports whether the directory listing has the extent with this number.
func (r *logReader) isListed(number int) bool {
	_, ok := r.indexByNumber[number]
	return ok
}
