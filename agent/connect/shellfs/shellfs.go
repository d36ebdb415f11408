// Package shellfs accesses files by running shell commands, for hosts such as
// containers whose file system is not mounted here. The host needs only sh and POSIX
// tools, as Linux, BusyBox and the base system of AIX have them.
//
// On AIX, sh is ksh88. There, | in ${x%pattern} means "or", test cannot order strings,
// a case pattern inside $(...) needs both parentheses, and printf starts a process.
package shellfs

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"strconv"
	"strings"
	"syscall"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// fileSystem implements [connect.FileSystem]. It passes paths as arguments or positional
// parameters, never as script text, so they need no quoting.
type fileSystem struct{ shell Shell }

// Shell runs commands on the host that has the files.
type Shell interface {
	connect.Executor
	// Start starts a command and returns its standard output, which ends with
	// io.EOF only if the command succeeded. Closing it stops the command.
	Start(ctx context.Context, argv []string) (io.ReadCloser, error)
}

// New returns the file system that shell can reach.
func New(shell Shell) connect.FileSystem { return fileSystem{shell} }

// output returns the standard output of a script, which takes path as $1. A nonzero exit code
// is an error.
func (f fileSystem) output(ctx context.Context, script, path string, args ...string) ([]byte, error) {
	result, err := f.shell.Run(ctx, append([]string{"sh", "-c", script, "sh", path}, args...), nil)
	switch {
	case err != nil:
		return nil, err
	case result.ExitCode == exitNotExist:
		return nil, &fs.PathError{Op: "open", Path: path, Err: syscall.ENOENT}
	case result.ExitCode != 0:
		return nil, connect.NewExitError(connect.ExecResult{Stderr: result.Stderr, ExitCode: result.ExitCode})
	}
	return result.Stdout, nil
}

// showScript calls the function "show" only if $1 is a regular file. ls may misprint the target of a
// link, so the result is compared with the file.
const showScript = `test -h "$1" || require "$1"
test -f "$1" || { echo "$1: not a regular file" >&2; exit 1; }
real=$1 n=0
while test -h "$real" && test $n -lt 40; do
	link=$(ls -ld -- "$real"); link=${link#*" -> "} n=$((n+1))
	case $link in /*) real=$link;; *) real=${real%/*}/$link;; esac
done
case ${real##*/} in "${1##*/}"*) test $n = 0 || { test ! -h "$real" && test "$real" -ef "$1"; } && show "$@";; esac
echo "$1 is a symbolic link to a file of another name" >&2; exit 1`

const catScript = requireFunc + `show() { exec cat < "$1"; }
` + showScript

// maxWholeErrorLog leaves room in [connect.MaxOutput] for the first line of errorLogScript.
const maxWholeErrorLog = connect.MaxOutput - len("0\n")

// errorLogScript counts in blocks of [connect.PartBlock]. If the file $1 has more than $2 bytes, it omits
// all but about the last $3. Its first line is the number of omitted blocks. If the $5 blocks from block $4
// have the SHA-256 $6, it adds "known" to that line, and prints only what follows them. It opens the file once for
// both steps, because MQ may rotate it at any time.
const errorLogScript = requireFunc + sha256Func + `show() {
	size=$(wc -c < "$1") || exit 1
	omitted=0 low=
	test $size -gt "$2" && omitted=$(((size-$3)/1048576*256))
	test "$4" -le $omitted && test $omitted -lt $(($4+$5)) && {
		case $(exec 2>/dev/null; dd bs=4096 skip="$4" count="$5" | sha256) in *"$6"*) echo $omitted known; exec cat;; esac
	} < "$1"
	echo $omitted
	test $omitted = 0 && exec cat < "$1"
	exec dd bs=1048576 skip=$((omitted/256)) < "$1"
}
` + showScript

func (f fileSystem) ReadFile(ctx context.Context, path string) ([]byte, error) {
	if !mq.IsErrorLog(path) {
		return f.output(ctx, catScript, path)
	}
	return connect.ReadErrorLog(ctx, func(known connect.FilePart) (connect.ErrorLogReply, error) {
		return f.readErrorLog(ctx, path, known)
	})
}

func (f fileSystem) readErrorLog(ctx context.Context, path string, known connect.FilePart) (connect.ErrorLogReply, error) {
	blocks := func(bytes int64) string { return strconv.FormatInt(bytes/connect.PartBlock, 10) }
	output, err := f.output(ctx, errorLogScript, path, strconv.Itoa(maxWholeErrorLog), strconv.Itoa(connect.ErrorLogEnd),
		blocks(known.Offset), blocks(known.Length), known.SHA256)
	if err != nil {
		return connect.ErrorLogReply{}, err
	}
	line, rest, hasLine := bytes.Cut(output, []byte("\n"))
	number, hasPart := bytes.CutSuffix(line, []byte(" known"))
	omitted, err := strconv.ParseUint(string(number), 10, 48)
	if err != nil || !hasLine || hasPart && known.Length == 0 {
		return connect.ErrorLogReply{}, fmt.Errorf("unexpected output from reading %s: %.200q", path, line)
	}
	return connect.ErrorLogReply{Omitted: int64(omitted) * connect.PartBlock, HasPart: hasPart, Rest: rest}, nil
}

// writeScript durably replaces the file $1, an absolute path, with standard input. It checks
// the size, $2, because a lost connection looks like the end of the input.
const writeScript = flushFunc + `set -C; umask 002; new=$1.$$.new
cat > "$new" && test $(wc -c < "$new") -eq "$2" && flush "$new" && mv -f -- "$new" "$1" && flush "${1%/*}/" && exit 0
rm -f -- "$new"; exit 1`

func (f fileSystem) WriteFile(ctx context.Context, path string, content []byte) error {
	result, err := f.shell.Run(ctx, []string{"sh", "-c", writeScript, "sh", path, strconv.Itoa(len(content))}, bytes.NewReader(content))
	if err == nil && result.ExitCode != 0 {
		err = connect.NewExitError(result)
	}
	return err
}

// findScript runs find on the entries of the directory $1, with the remaining arguments.
const findScript = requireFunc + ignoreVanishedFunc + `require "$1/."; cd -- "$1" && shift && ignore_vanished find . ! -name . -prune "$@" && echo end`

func (f fileSystem) find(ctx context.Context, path string, action ...string) (string, error) {
	ctx = connect.ExpectList(ctx)
	output, err := f.output(ctx, findScript, path, action...)
	if errors.As(err, new(*connect.ExitError)) { // a tool may report a removed file in other words
		output, err = f.output(ctx, findScript, path, action...)
	}
	if err != nil {
		return "", err
	}
	found, isComplete := strings.CutSuffix(string(output), "end\n")
	if !isComplete {
		return "", errIncomplete
	}
	if err := connect.CheckListing(ctx, strings.Count(found, "\n"), len(found)); err != nil {
		return "", err
	}
	return found, nil
}

func (f fileSystem) List(ctx context.Context, path string) ([]byte, error) {
	// Not every find passes on the exit code, so a failure also makes the output invalid.
	listing, err := f.find(ctx, path, "-exec", "sh", "-c", describeFunc+ignoreVanishedFunc+`long=1; ignore_vanished describe "$@" || { echo failed; exit 1; }`, "sh", "{}", "+")
	if err != nil {
		return nil, err
	}
	out := make([]byte, 0, len(listing))
	for listing != "" {
		e, rest, err := cutEntry(listing)
		if err != nil {
			return nil, err
		}
		listing = rest
		out = e.AppendLine(out)
		if err := connect.CheckListing(ctx, 0, len(out)); err != nil { // quoting makes names longer
			return nil, err
		}
	}
	return out, nil
}

// zeroedScript prints the first $2 bytes, without their zeros, of each extent in the directory
// $1. One process reads 500 files, because one for each would be too slow. /dev/zero comes
// first, to show what remains of a zeroed file. The pattern matches no name that needs quoting.
const zeroedScript = firstBytesFunc + `cd -- "$1" || exit 1
{ n=0 names=
for f in S[0-9][0-9][0-9][0-9][0-9][0-9][0-9].LOG; do
test -f "$f" && test -s "$f" && n=$((n+1)) names="$names $f"
test $n -lt 500 || { first_bytes "$2" /dev/zero $names; n=0 names=; }
done
first_bytes "$2" /dev/zero $names /dev/null
} | tr -d '\000'`

var headLabel = lazyregexp.New(`\n==> (?:(S[0-9]{7}\.LOG)|/dev/zero|/dev/null) <==\n`)

func (f fileSystem) Zeroed(ctx context.Context, path string, _ func(string) bool) ([]byte, error) {
	return connect.ListZeroed(func(length int) ([]byte, int, error) { return f.listZeroed(ctx, path, length) })
}

func (f fileSystem) listZeroed(ctx context.Context, path string, length int) (out []byte, examined int, err error) {
	output, err := f.output(ctx, zeroedScript, path, strconv.Itoa(length))
	if err != nil {
		return nil, 0, err
	}
	if err := connect.CheckListing(ctx, bytes.Count(output, []byte("\n==> ")), 0); err != nil {
		return nil, 0, err
	}
	labels := headLabel.FindAllSubmatchIndex(output, -1)
	head := func(i int) []byte {
		if i+1 == len(labels) {
			return output[labels[i][1]:]
		}
		return output[labels[i][1]:labels[i+1][0]]
	}
	if len(labels) == 0 || labels[0][2] >= 0 || len(bytes.TrimSpace(head(0))) > 0 {
		return nil, 0, fmt.Errorf("head cannot read the extents in %s", path)
	}
	for i, label := range labels {
		from, to := label[2], label[3]
		if from < 0 {
			continue
		}
		examined++
		if bytes.Equal(head(i), head(0)) {
			out = append(out, output[from:to]...)
			out = append(out, '\n')
		}
	}
	return out, examined, nil
}

// dfScript prints one line for each of its arguments, with three parts between tabs: the output
// of df, or "missing"; that of df for inodes; and the options of each file system at the mount point.
// The last two are not in POSIX, and may be empty. For the options on Linux, see fsys.Options.
const dfScript = requireFunc + `set -f
options() {
	case $1 in *[!A-Za-z0-9/._@:+=,~!%-]*) return;; esac
	if test -r /proc/self/mountinfo
	then sed -n "\\|^[^ ]* [^ ]* [^ ]* [^ ]* $1 |s/.* //p" /proc/self/mountinfo
	else /usr/sbin/mount | sed -n -e 's/ *$//' -e "\\|[^ ]  *$1  *[a-z]|s/.* //p"
	fi
}
for dir in "$@"; do
	out=$(exec 2>&1; require "$dir"; exec df -Pk -- "$dir")
	test $? = 65 && out=missing
	printf '%s ' $out; printf '\t'
	printf '%s ' $(df -Pi -- "$dir" 2>/dev/null); printf '\t'
	printf '%s ' $(options "/${out##* /}" 2>/dev/null); echo
done`

// inodeColumns matches all inodes and the free ones, as GNU and BusyBox print them.
var inodeColumns = lazyregexp.New(`^Filesystem Inodes .* ([0-9]{1,18}) [0-9]+ ([0-9]{1,18}) [0-9]+% /`)

// dfColumns matches the device, the used and available KiB, and the mount point. Names can contain blanks.
var dfColumns = lazyregexp.New(`(\S+) [0-9]+ +([0-9]{1,16}) +(?:([0-9]{1,16})|-[0-9]+) +(?:[0-9]+%|-) +(/.*)`)

func (f fileSystem) Disks(ctx context.Context, paths ...string) (disk.List, error) {
	output, err := f.output(ctx, dfScript, paths[0], paths[1:]...)
	if err != nil {
		return nil, err
	}
	if bytes.Count(output, []byte("\n")) != len(paths) {
		return nil, fmt.Errorf("unexpected output from df: %.200q", output)
	}
	var disks disk.List
	for line := range strings.Lines(string(output)) {
		disks = append(disks, parseDisk(line))
	}
	return disks, nil
}

func parseDisk(line string) disk.Disk {
	blocks, rest, _ := strings.Cut(line, "\t")
	inodes, mounts, _ := strings.Cut(rest, "\t")
	d := parseDF(strings.TrimSpace(blocks))
	if d.Error != "" {
		return d
	}
	if match := inodeColumns.FindStringSubmatch(inodes); match != nil {
		total, _ := strconv.ParseUint(match[1], 10, 64)
		free, _ := strconv.ParseUint(match[2], 10, 64)
		d.Inodes = disk.NewInodes(total, free)
	}
	if options := strings.Fields(mounts); len(options) > 0 {
		d.Access = disk.ParseAccess(options[len(options)-1]) // a later mount covers an earlier one
	}
	return d
}

func parseDF(line string) disk.Disk {
	if line == "missing" {
		return disk.Disk{Error: mq.NoDirectory}
	}
	match := dfColumns.FindStringSubmatch(line)
	if match == nil {
		return disk.Disk{Error: fmt.Sprintf("unexpected output from df: %.200q", line)}
	}
	used, _ := strconv.ParseInt(match[2], 10, 64)
	available, _ := strconv.ParseInt(match[3], 10, 64) // 0 if it is negative
	name := match[1]
	if !strings.Contains(name, "/") { // such as tmpfs, which many can have
		name = match[4]
	}
	const maxKiB = math.MaxInt64 >> 10 // an elastic file system reports about this much
	return disk.Disk{Size: min(used+available, maxKiB) << 10, Free: min(available, maxKiB) << 10, FileSystem: name}
}
