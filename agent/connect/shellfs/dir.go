package shellfs

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
)

// Exit codes of the scripts below, which repeat them as literal numbers.
const (
	exitNotLogDir = 61
	exitChanged   = 62
	exitExists    = 63
)

// The scripts that implement [connect.Dir]. They take the directory as $1 and a file name
// as $2. Each checks and acts in one shell process, to keep the window for a race small.
//
// In the formats of stat, %F is the file type, %h the link count, %s the size, %i the
// inode and %.9Y the modification time with nanoseconds.
const (
	changeDir = `cd -- "$1" || exit 61; `

	// verifyScript checks that the file $2, which identifies a log directory, is in the
	// directory or its parent.
	verifyScript = changeDir + `test -f "$2" || test -f "$1/../$2" || test -f "../$2" || exit 61`

	// removeScript deletes the file if stat prints exactly $3; see expectedStat.
	removeScript = changeDir + `found=$(stat -c '%F|%h|%s|%.9Y' -- "$2") || exit 1
test "$found" = "$3" || { printf '%s\n' "$2 is $found, expected $3" >&2; exit 62; }
exec unlink "$2"`

	syncScript = changeDir + `exec sync .`

	statScript = changeDir + `exec stat -c '%F|%s|%i|%.9Y' -- "$2"`

	readScript = changeDir + `exec cat -- "$2"`

	// discardScript deletes the temporary file of a restore, if it exists.
	discardScript = changeDir + `test ! -e "$2" && exit 0; test -f "$2" && exec rm -- "$2"; exit 62`

	// restoreScript reads the content from standard input. $3 is the temporary name, $4
	// an existing extent whose owner and mode are copied, and $5 the size that both files
	// must have.
	restoreScript = changeDir + `test -e "$2" && exit 63
test "$(stat -c '%F %s' -- "$4")" = "regular file $5" || { echo "the copy does not match the extent size of $4" >&2; exit 62; }
set -C; umask 077
cat > "$3" || exit 1
test "$(stat -c %s -- "$3")" = "$5" || { echo "the content is not $5 bytes long like the other extents" >&2; exit 62; }
{ test "$(stat -c %u:%g -- "$3")" = "$(stat -c %u:%g -- "$4")" || chown --reference="$4" -- "$3"; } && chmod --reference="$4" -- "$3" && sync "$3" || exit 1
ln -- "$3" "$2" || { test -e "$2" && exit 63; exit 1; }
rm -- "$3" && sync .`
)

// logDir implements [connect.Dir].
type logDir struct {
	fileSystem
	path string
}

func (f fileSystem) OpenDir(_ context.Context, path string) (connect.Dir, error) {
	return &logDir{f, path}, nil
}

func (*logDir) Close() error { return nil }

// runScript runs a script in the directory and converts its exit code to an error.
func (d *logDir) runScript(ctx context.Context, script string, input io.Reader, args ...string) (connect.ExecResult, error) {
	argv := append([]string{"sh", "-c", script, "sh", d.path}, args...)
	result, err := d.shell.Run(ctx, argv, input)
	if err != nil || result.ExitCode == 0 {
		return result, err
	}
	exitErr := connect.NewExitError(result)
	switch result.ExitCode {
	case exitNotLogDir:
		return result, fmt.Errorf("%w: cannot enter %s: %w", connect.ErrNotLogDir, d.path, exitErr)
	case exitChanged:
		return result, fmt.Errorf("%w: %w", connect.ErrFileChanged, exitErr)
	case exitExists:
		return result, fmt.Errorf("%w: %w", connect.ErrExists, exitErr)
	}
	return result, exitErr
}

func (d *logDir) Verify(ctx context.Context, marker string) error {
	result, err := d.runScript(ctx, verifyScript, nil, marker)
	if errors.Is(err, connect.ErrNotLogDir) {
		return fmt.Errorf("%w: there is no %s in %s or its parent: %w", connect.ErrNotLogDir, marker, d.path, connect.NewExitError(result))
	}
	return err
}

func (d *logDir) Names(ctx context.Context) ([]string, error) {
	listing, err := d.output(ctx, "ls", "-AU", "--quoting-style=c", "--", strings.TrimRight(d.path, "/")+"/")
	if err != nil {
		return nil, err
	}
	var names []string
	for line := range strings.Lines(string(listing)) {
		name, err := strconv.Unquote(strings.TrimSuffix(line, "\n"))
		if err != nil {
			return nil, fmt.Errorf("unexpected output from ls (GNU coreutils is required): %q", line)
		}
		names = append(names, name)
	}
	return names, nil
}

// fingerprintPattern matches a [connect.FileFingerprint], such as "bytes=4096
// modified=2026-05-28T02:00:00Z".
var fingerprintPattern = regexp.MustCompile(`^bytes=([0-9]+) modified=(\S+)$`)

// expectedStat returns what stat in removeScript prints for a file with the fingerprint.
func expectedStat(fingerprint string) (string, error) {
	match := fingerprintPattern.FindStringSubmatch(fingerprint)
	if match == nil {
		return "", fmt.Errorf("%w: fingerprint %q has no modification time", connect.ErrFileChanged, fingerprint)
	}
	modified, err := time.Parse(time.RFC3339Nano, match[2])
	if err != nil {
		return "", fmt.Errorf("%w: invalid fingerprint %q: %w", connect.ErrFileChanged, fingerprint, err)
	}
	kind := "regular file"
	if match[1] == "0" {
		kind = "regular empty file"
	}
	return fmt.Sprintf("%s|1|%s|%d.%09d", kind, match[1], modified.Unix(), modified.Nanosecond()), nil
}

func (d *logDir) Remove(ctx context.Context, name, fingerprint string) error {
	want, err := expectedStat(fingerprint)
	if err == nil {
		_, err = d.runScript(ctx, removeScript, nil, name, want)
	}
	return err
}

func (d *logDir) Sync(ctx context.Context) error {
	_, err := d.runScript(ctx, syncScript, nil)
	return err
}

func (d *logDir) Discard(ctx context.Context, name string) error {
	_, err := d.runScript(ctx, discardScript, nil, connect.TempName(name))
	return err
}

func (d *logDir) Restore(ctx context.Context, name, sibling string, size int64, content io.Reader) error {
	if err := d.Discard(ctx, name); err != nil {
		return err
	}
	// Read one byte too many, so that the script also detects content that is too long.
	reader := &holdbackReader{source: io.LimitReader(content, size+1)}
	_, err := d.runScript(ctx, restoreScript, reader, name, connect.TempName(name), sibling, strconv.FormatInt(size, 10))
	if err != nil {
		err = errors.Join(reader.sourceErr(), err, d.Discard(context.WithoutCancel(ctx), name))
	}
	return err
}

// holdbackReader withholds the last chunk until its source returns io.EOF. The process
// that receives the data cannot distinguish a read error from the end of its input. After
// a read error it therefore has to get too few bytes, so that its size check fails.
type holdbackReader struct {
	source   io.Reader
	ready    []byte // bytes that Read may return
	withheld []byte // the most recent chunk
	err      error  // from source
}

func (r *holdbackReader) Read(b []byte) (int, error) {
	for len(r.ready) == 0 {
		if r.err != nil {
			return 0, r.err
		}
		chunk := make([]byte, 32<<10)
		n, err := r.source.Read(chunk)
		if n > 0 {
			r.ready, r.withheld = r.withheld, chunk[:n]
		}
		if r.err = err; errors.Is(err, io.EOF) {
			r.ready, r.withheld = append(r.ready, r.withheld...), nil
		}
	}
	n := copy(b, r.ready)
	r.ready = r.ready[n:]
	return n, nil
}

// sourceErr returns the source's error, unless it was io.EOF.
func (r *holdbackReader) sourceErr() error {
	if errors.Is(r.err, io.EOF) {
		return nil
	}
	return r.err
}

// Open runs stat before and after reading, to detect changes.
func (d *logDir) Open(ctx context.Context, name string) (connect.Content, error) {
	before, err := d.runScript(ctx, statScript, nil, name)
	if err != nil {
		return connect.Content{}, err
	}
	// The fields are type, size, inode and modification time; see statScript.
	fields := strings.Split(string(before.Stdout), "|")
	if len(fields) != 4 || fields[0] != "regular file" {
		return connect.Content{}, fmt.Errorf("%w: %s is not a regular file: stat printed %q", connect.ErrFileChanged, name, before.Stdout)
	}
	size, err := strconv.ParseInt(fields[1], 10, 64)
	modified, timeErr := parseTimestamp(strings.TrimSpace(fields[3]))
	if err = errors.Join(err, timeErr); err != nil {
		return connect.Content{}, fmt.Errorf("%w: unexpected output from stat for %s: %q", connect.ErrFileChanged, name, before.Stdout)
	}
	stream, err := d.shell.Start(ctx, []string{"sh", "-c", readScript, "sh", d.path, name})
	if err != nil {
		return connect.Content{}, err
	}
	checked := &checkedReader{source: stream}
	checked.check = func() error {
		after, err := d.runScript(ctx, statScript, nil, name)
		if err == nil && (!bytes.Equal(after.Stdout, before.Stdout) || checked.bytesRead != size) {
			err = fmt.Errorf("%w: %s changed while it was read (%d bytes read; before: %q; after: %q)", connect.ErrFileChanged, name, checked.bytesRead, before.Stdout, after.Stdout)
		}
		return err
	}
	content := struct {
		io.Reader
		io.Closer
	}{connect.ContextReader(ctx, checked), stream}
	fingerprint := connect.FileFingerprint(size, modified)
	return connect.Content{ReadCloser: content, Bytes: size, Origin: d.path + "/" + name, Fingerprint: fingerprint}, nil
}

// checkedReader calls check when source ends. If check fails, Read returns that error
// instead of io.EOF.
type checkedReader struct {
	source    io.Reader
	check     func() error
	bytesRead int64
	err       error // returned by every later Read
}

func (r *checkedReader) Read(b []byte) (int, error) {
	if r.err != nil {
		return 0, r.err
	}
	n, err := r.source.Read(b)
	r.bytesRead += int64(n)
	if errors.Is(err, io.EOF) {
		err = cmp.Or(r.check(), err)
	}
	r.err = err
	return n, err
}
