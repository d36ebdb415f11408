package shellfs

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// Exit codes of the scripts below, which repeat them as literal numbers.
const (
	exitNotLogDir = 61
	exitChanged   = 62
	exitExists    = 63
	exitNotExist  = 65
)

// The scripts that implement [connect.Dir]. They take the directory as $1 and a file name
// as $2. Each checks and acts in one shell process, to keep the window for a race small.
const (
	changeDir = `cd -- "$1" || exit 61; `

	// verifyScript checks that the file $2, which identifies a log directory, is in the
	// directory or its parent.
	verifyScript = changeDir + `test -f "$2" || test -f "$1/../$2" || test -f "../$2" || exit 61`

	// removeScript takes pairs of a file name and the text that "describe" must print for it.
	// It prints a dot for each deleted file, and "end" when it exits.
	//
	// If the connection is closed, printing fails and the script stops. A connection can
	// also be lost unnoticed, so the script starts no further delete after one second.
	removeScript = `trap 'printf end' EXIT; ` + changeDir + describeFunc + `shift
sleep 1 >/dev/null 2>&1 &
while test $# -gt 0; do
found=$(describe "$1") || exit 1
test "$found" = "$2" || { printf '%s\n' "found $found, expected $2" >&2; exit 62; }
rm -f -- "$1" && printf . || exit 1
kill -0 $! 2>/dev/null || exit 0
shift 2
done`

	syncScript = changeDir + flushFunc + `flush .`

	// readScript prints the description of the file, its content, and the description
	// again. It does not open other types of file, because a named pipe would block it. If the
	// time has no fraction and is recent, it waits, so that any later change has another time.
	readScript = changeDir + describeFunc + `long=1; before=$(describe "./$2") || exit 1
test -f "$2" && test -s "$2" && test ! -h "$2" || { printf '%s\n' "$2 is empty or not a regular file: $before" >&2; exit 62; }
case $before in *.000000000/*) case $(ls -ldn -- "$2") in *" $(date +%H:%M) "*) sleep 1;; esac;; esac
printf '%s\n' "$before" && cat < "$2" && describe "./$2"`

	// discardFunc defines "discard NAME", which deletes the temporary file of a restore, if it exists.
	discardFunc = `discard() { test ! -e "$1" || { test -f "$1" || exit 62; rm -f -- "$1" || exit 1; }; }
`
	discardScript = changeDir + discardFunc + `discard "$2"`

	// restoreScript reads the content from standard input. $3 is the temporary name, $4
	// an existing extent whose owner and mode are copied, and $5 the size that both files
	// must have. The file is flushed again under its name, because AIX cannot flush a directory.
	restoreScript = changeDir + flushFunc + discardFunc + `discard "$3"
test -e "$2" && exit 63
attributes() { line=$(ls -ldn -- "$1") || exit 1; set -- $line; mode=$1 owner=$3:$4 size=$5; }
set -Cf; umask 077; attributes "$4"
case $mode/$size in -*/"$5") ;; *) echo "the copy does not match the extent size of $4" >&2; exit 62;; esac
want_owner=$owner want_mode=$(echo "x$mode" | sed -e 's/..\(...\)\(...\)\(...\).*/u=\1,g=\2,o=\3/' -e 's/[st]/x/g' -e 's/[-ST]//g')
cat > "$3" || exit 1
attributes "$3"
test "$size" = "$5" || { echo "the content is not $5 bytes long like the other extents" >&2; exit 62; }
{ test "$owner" = "$want_owner" || chown "$want_owner" "./$3"; } && chmod "$want_mode" "./$3" && flush "./$3" || exit 1
ln -- "$3" "$2" || { test -e "$2" && exit 63; exit 1; }
rm -f -- "$3" && flush "./$2" && flush .`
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
	// Standard output is for the caller to parse, and is not part of the message.
	return result, d.scriptError(connect.NewExitError(connect.ExecResult{Stderr: result.Stderr, ExitCode: result.ExitCode}))
}

// scriptError adds the meaning of a script's exit code, if any, to err.
func (d *logDir) scriptError(err error) error {
	var exitErr *connect.ExitError
	if !errors.As(err, &exitErr) {
		return err
	}
	switch exitErr.Code {
	case exitNotLogDir:
		return fmt.Errorf("%w: cannot enter %s: %w", connect.ErrNotLogDir, d.path, err)
	case exitChanged:
		return fmt.Errorf("%w: %w", connect.ErrFileChanged, err)
	case exitExists:
		return fmt.Errorf("%w: %w", connect.ErrExists, err)
	}
	return err
}

func (d *logDir) Verify(ctx context.Context, marker string) error {
	result, err := d.runScript(ctx, verifyScript, nil, marker)
	if errors.Is(err, connect.ErrNotLogDir) {
		return fmt.Errorf("%w: there is no %s in %s or its parent: %w", connect.ErrNotLogDir, marker, d.path, connect.NewExitError(result))
	}
	return err
}

func (d *logDir) Names(ctx context.Context) ([]string, error) {
	listing, err := d.find(ctx, d.path, "-print")
	return strings.Split("\n"+strings.TrimSuffix(listing, "\n"), "\n./")[1:], err
}

// fingerprintPattern matches a [connect.FileFingerprint], such as "bytes=4096
// modified=2026-05-28T02:00:00Z".
var fingerprintPattern = lazyregexp.New(`^bytes=([0-9]+) modified=(\S+)$`)

// expectedDescription returns what "describe" prints for a file with the fingerprint.
func expectedDescription(name, fingerprint string) (string, error) {
	match := fingerprintPattern.FindStringSubmatch(fingerprint)
	if match == nil {
		return "", fmt.Errorf("%w: fingerprint %q has no modification time", connect.ErrFileChanged, fingerprint)
	}
	modified, err := time.Parse(time.RFC3339Nano, match[2])
	if err != nil {
		return "", fmt.Errorf("%w: invalid fingerprint %q: %w", connect.ErrFileChanged, fingerprint, err)
	}
	size, err := strconv.ParseInt(match[1], 10, 64)
	if err != nil {
		return "", fmt.Errorf("%w: invalid fingerprint %q: %w", connect.ErrFileChanged, fingerprint, err)
	}
	return describeFile(name, size, modified), nil
}

// Remove deletes the files with one command.
func (d *logDir) Remove(ctx context.Context, files ...connect.Removal) (int, error) {
	var args []string
	for i, file := range files {
		want, err := expectedDescription(file.Segment.Name, file.Fingerprint)
		if err != nil && i == 0 {
			return 0, err
		} else if err != nil {
			break // reported when the caller continues with this file
		}
		args = append(args, file.Segment.Name, want)
	}
	result, err := d.runScript(ctx, removeScript, nil, args...)
	if err != nil && !errors.As(err, new(*connect.ExitError)) {
		return 0, err
	}
	// The script may have been killed.
	// Only complete output shows where the script stopped. The error must not wrap an
	// ExitError, from which the caller concludes that the remaining files still exist.
	deleted := bytes.Count(result.Stdout, []byte("."))
	if string(result.Stdout) != strings.Repeat(".", deleted)+"end" || deleted > len(files) || deleted == 0 && err == nil {
		return 0, fmt.Errorf("the output of the delete command is incomplete (exit code %d, error output %.500q)", result.ExitCode, bytes.TrimSpace(result.Stderr))
	}
	if deleted == len(files) {
		return deleted, nil
	}
	return deleted, err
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
	// Read one byte too many, so that the script also detects content that is too long.
	reader := &holdbackReader{source: io.LimitReader(content, size+1)}
	ctx = context.WithValue(ctx, ignoresOutputKey{}, true)
	_, err := d.runScript(ctx, restoreScript, reader, name, connect.TempName(name), sibling, strconv.FormatInt(size, 10))
	if err == nil {
		return nil
	}
	if sourceErr := reader.sourceErr(); sourceErr != nil { // the script only finds that the content is too short
		err = sourceErr
	}
	return errors.Join(err, d.Discard(context.WithoutCancel(ctx), name))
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
			r.ready = r.withheld
			r.withheld = chunk[:n]
		}
		r.err = err
		if errors.Is(err, io.EOF) {
			r.ready = append(r.ready, r.withheld...)
			r.withheld = nil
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

// Open reads the file with one command, which describes it before and after to detect
// changes.
func (d *logDir) Open(ctx context.Context, name string) (connect.Content, error) {
	stream, err := d.shell.Start(ctx, []string{"sh", "-c", readScript, "sh", d.path, name})
	if err != nil {
		return connect.Content{}, err
	}
	output := bufio.NewReader(stream)
	line, err := output.ReadSlice('\n')
	if err != nil {
		return connect.Content{}, errors.Join(fmt.Errorf("reading %s: %w", name, d.scriptError(err)), stream.Close())
	}
	before := string(line)
	file, _, err := cutEntry(before)
	if err != nil {
		return connect.Content{}, errors.Join(fmt.Errorf("%w: %w", connect.ErrFileChanged, err), stream.Close())
	}
	// If the size of the file has changed, other bytes than the description follow the
	// expected content.
	check := func() error {
		after, err := io.ReadAll(io.LimitReader(output, int64(len(before))+1))
		if err == nil && string(after) != before {
			err = fmt.Errorf("%w: %s changed while it was read, or the output is incomplete (before: %q)", connect.ErrFileChanged, name, before)
		}
		return err
	}
	content := struct {
		io.Reader
		io.Closer
	}{connect.ContextReader(ctx, &checkedReader{source: io.LimitReader(output, file.Size), check: check}), stream}
	fingerprint := connect.FileFingerprint(file.Size, file.Modified)
	return connect.Content{ReadCloser: content, Bytes: file.Size, Origin: d.path + "/" + name, Fingerprint: fingerprint}, nil
}

// checkedReader calls check when source ends. If check fails, Read returns that error
// instead of io.EOF.
type checkedReader struct {
	source io.Reader
	check  func() error
	err    error // returned by every later Read
}

func (r *checkedReader) Read(b []byte) (int, error) {
	if r.err != nil {
		return 0, r.err
	}
	n, err := r.source.Read(b)
	if errors.Is(err, io.EOF) {
		if checkErr := r.check(); checkErr != nil {
			err = checkErr
		}
	}
	r.err = err
	return n, err
}
