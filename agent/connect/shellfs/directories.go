package shellfs

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/format/fdc"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// The scripts that implement [connect.Directories] take the directory as $1. They handle
// files in batches, because processes for each would be too slow. The names in a batch need
// no quoting.
const (
	batchSize      = 250
	exitDirChanged = 64
	// maxHeadsBytes limits the output of headsScript after decompression.
	maxHeadsBytes = connect.MaxEntries * (observe.HeadBytes + 512)

	identifyScript = requireFunc + `require "$1"
cd -P -- "$1" && set -- $(ls -di .) && printf '%s %s\n' "$1" "$(pwd -P)"`

	// enterScript enters a directory whose path has no link. "verify" exits if the directory
	// has been replaced since.
	enterScript = describeFunc + `dir=$1; cd -P -- "$dir" || exit 1
test "$(pwd -P)" = "$dir" || exit 64
verify() { test . -ef "$dir" && test ! -h "$dir" || exit 64; }
`

	// headsScript prints the first $3 bytes of the FDC files after $2, or of all if $2 is gone.
	// Each is labelled with its path, which begins with $4. A label without a name ends each
	// batch. SSH needs a round trip for every 2 MiB, so the output is compressed if possible.
	headsScript = enterScript + firstBytesFunc + `after=$2 bytes=$3 here=$4 compress=cat n=0 names=
gzip </dev/null >/dev/null 2>&1 && compress='gzip -4'
heads() {
	paths=$(for f in $(describe $names 2>/dev/null); do case $f in (*/-1/*) echo "$here${f%%/*}";; esac; done)
	{ test -z "$paths" || first_bytes "$bytes" /dev/null $paths; printf '\n==> %s' "$here$1"; } | tr -s ' ' | $compress || exit 1
	verify; n=0 names=
}
set -- AMQ*.FDC
test -z "$after" || for f in "$@"; do n=$((n+1)); test "$f" != "$after" || { shift $n; break; }; done
n=0
for f in "$@"; do
	case $f in *[!A-Za-z0-9._-]*) continue;; esac
	n=$((n+1)) names="$names $f"
	test $n -lt 250 || heads
done
heads end`

	// copyFunc defines "copy NAME", which prints a regular file.
	copyFunc = `copy() { dd if=$1 iflag=nofollow,nonblock bs=64k status=none; }
copy /dev/null 2>/dev/null || copy() { test -f $1 && test ! -h $1 && cat $1; }
`

	// probesScript prints what the sed script $3 selects of the files $4. Each ends with a line
	// that has the marker $2 and, if all of the file was read, its name. sed holds a whole line in
	// memory, and any user can supply a long one.
	probesScript = enterScript + copyFunc + `set -f
{
	for f in $(describe $4 2>/dev/null); do
		case $f in (*/-1/*) f=${f%%/*};; (*) continue;; esac
		copy $f 2>/dev/null || f=
		printf '\n%s\n' "$2$f"
	done
	echo "$2end"
} | tr -d '\000' | (ulimit -d 262144 2>/dev/null; sed -n -e "/^$2/p" -e "$3") | tr -s ' '
verify`

	// batchScript checks that the directory has the inode $2. "unchanged" takes the results
	// of describeBatch, and sets $names to the files that match.
	batchScript = enterScript + `test "$(echo $(ls -di .))" = "$2 ." || exit 64
shift 2; set -f
unchanged() {
	verify; names=$1 expected=$2; set -- $(describe $1 2>/dev/null)
	test "$* " = "$expected" || names=$(for f in "$@"; do case " $expected" in (*" $f "*) echo "${f%%/*}";; esac; done)
}
`

	// removeFilesScript reads batches from standard input, because arguments are limited. For
	// each it prints "UNCHANGED;LEFT;REASON". Like removeScript, it stops after a second.
	removeFilesScript = batchScript + `blanks=$IFS IFS=';'; set -- $(cat); IFS=$blanks
sleep 1 >/dev/null 2>&1 &
while test $# -gt 1; do
	unchanged "$1" "$2"; left=
	test -z "$names" || reason=$(rm -f -- $names 2>&1) || left=$(ls -d -- $names 2>/dev/null)
	echo $names ";" $left ";" ${reason##*: } || exit 1
	kill -0 $! 2>/dev/null || break
	shift 2
done
verify; printf end`

	// readFilesScript takes a marker and batches. For each batch it prints the line "UNCHANGED;
	// UNREADABLE;REASON", and then the content of each readable file followed by the marker.
	readFilesScript = batchScript + copyFunc + `marker=$1; shift
while test $# -gt 1; do
	unchanged "$1" "$2"; before=$(echo $names)
	echo $names ";" $(for f in $names; do test -r $f || echo $f; done) ";Permission denied"
	for f in $names; do
		test ! -r $f || { copy $f && printf $marker; } || exit 62
	done
	unchanged "$1" "$2"; test "$(echo $names)" = "$before" || exit 62
	shift 2
done
printf end`
)

var errIncomplete = errors.New("the output of the command is incomplete")

func (f fileSystem) Directories() connect.Directories { return f }

func (f fileSystem) Identify(ctx context.Context, path string) (observe.DirectoryID, error) {
	output, err := f.output(ctx, identifyScript, path)
	if err != nil {
		return observe.DirectoryID{}, err
	}
	line, isComplete := strings.CutSuffix(string(output), "\n")
	inode, resolved, _ := strings.Cut(line, " ")
	if !isComplete || inode == "" {
		return observe.DirectoryID{}, errIncomplete
	}
	return observe.DirectoryID{Inode: inode, Path: resolved}, nil
}

// randomDotPath returns a path to the current directory, such as ././/./, that the content
// of a file cannot predict.
func randomDotPath() string {
	var path strings.Builder
	for _, c := range rand.Text() {
		path.WriteString("." + strings.Repeat("/", 1+int(c%4)))
	}
	return path.String()
}

func (f fileSystem) Heads(ctx context.Context, path, after string, yield func(string, []byte) bool) error {
	here := randomDotPath()
	stream, err := f.shell.Start(ctx, []string{"sh", "-c", headsScript, "sh", path, after, strconv.Itoa(observe.HeadBytes), here})
	if err != nil {
		return err
	}
	defer stream.Close()
	buffered := bufio.NewReader(stream)
	var output io.Reader = buffered
	if magic, _ := buffered.Peek(2); string(magic) == "\x1f\x8b" {
		decompressed, err := gzip.NewReader(buffered)
		if err != nil {
			return err
		}
		output = decompressed
	}
	parts := bufio.NewScanner(io.LimitReader(output, maxHeadsBytes))
	label := []byte("\n==> " + here)
	isComplete := false
	parts.Split(func(data []byte, atEOF bool) (int, []byte, error) {
		if end := bytes.Index(data, label); end >= 0 {
			return end + len(label), data[:end], nil
		}
		isComplete = atEOF && string(data) == "end"
		return 0, nil, nil
	})
	for parts.Scan() {
		name, head, ok := bytes.Cut(parts.Bytes(), []byte(" <==\n"))
		if !ok || !connect.IsFDCName(string(name)) || string(name) <= after {
			continue
		}
		if !yield(string(name), head) {
			return nil
		}
	}
	if parts.Err() != nil || !isComplete {
		return directoryError(path, parts.Err())
	}
	return nil
}

func (f fileSystem) Probes(ctx context.Context, path string, names []string, yield func(string, []fdc.Probe) error) error {
	marker := rand.Text()
	stream, err := f.shell.Start(ctx, []string{"sh", "-c", probesScript, "sh", path, marker, fdc.Filter, strings.Join(names, " ")})
	if err != nil {
		return err
	}
	defer stream.Close()
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var counter fdc.Counter
	isComplete := false
	err = fdc.ReadLines(connect.ContextReader(ctx, stream), func(line []byte) {
		switch name, isMarker := strings.CutPrefix(string(line), marker); {
		case !isMarker:
			counter.Add(line)
		case name == "end\n":
			isComplete = true
		case name == "\n", !strings.HasSuffix(name, "\n"):
			counter.End()
		default:
			if err := yield(strings.TrimSpace(name), counter.End()); err != nil {
				stop(err)
			}
		}
	})
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if err != nil || !isComplete {
		return directoryError(path, err)
	}
	return nil
}

// directoryError explains why a script did not complete. err may be nil.
func directoryError(path string, err error) error {
	var exit *connect.ExitError
	switch {
	case err == nil, errors.Is(err, io.EOF):
		err = errIncomplete
	case !errors.As(err, &exit):
	case exit.Code == exitDirChanged:
		err = connect.ErrDirChanged
	case exit.Code == exitChanged:
		err = fmt.Errorf("%w while it was read: %w", connect.ErrFileChanged, err)
	}
	return fmt.Errorf("%s: %w", path, err)
}

// describeBatch returns two words: the names of the files, and what "describe" prints if they
// are unchanged.
func describeBatch(files []sdk.File) []string {
	var names, description strings.Builder
	for _, file := range files {
		names.WriteString(file.Name + " ")
		description.WriteString(describeFile(file.Name, file.Bytes, file.Modified) + " ")
	}
	return []string{names.String(), description.String()}
}

// nextBatches returns the first batches of files, and their words, which have at most limit
// bytes.
func nextBatches(files []sdk.File, limit int) (batches [][]sdk.File, words []string) {
	for batch := range slices.Chunk(files, batchSize) {
		pair := describeBatch(batch)
		limit -= len(pair[0]) + len(pair[1])
		if limit < 0 && len(batches) > 0 {
			break
		}
		batches = append(batches, batch)
		words = append(words, pair...)
	}
	return batches, words
}

// addSkipped parses the line that a script prints for a batch.
func addSkipped(skipped connect.FileErrors, batch []sdk.File, line string) error {
	fields := strings.SplitN(" "+line, ";", 3)
	if len(fields) != 3 {
		return fmt.Errorf("unexpected output %.100q", line)
	}
	for _, file := range batch {
		if word := " " + file.Name + " "; !strings.Contains(fields[0], word) {
			skipped[file.Name] = fmt.Errorf("%w: %s is gone, modified or not a regular file with one link", connect.ErrFileChanged, file.Name)
		} else if strings.Contains(fields[1], word) {
			skipped[file.Name] = fmt.Errorf("%s: %.200s", file.Name, strings.TrimSpace(fields[2]))
		}
	}
	return nil
}

func (f fileSystem) RemoveFiles(ctx context.Context, dir observe.DirectoryID, files []sdk.File) (connect.FileErrors, error) {
	if err := connect.CheckFileNames(files); err != nil {
		return nil, err
	}
	skipped := connect.FileErrors{}
	for len(files) > 0 {
		batches, words := nextBatches(files, 1<<20) // fits in the window of an SSH session
		result, err := f.shell.Run(ctx, []string{"sh", "-c", removeFilesScript, "sh", dir.Path, dir.Inode}, strings.NewReader(strings.Join(words, ";")))
		if err == nil && result.ExitCode != 0 {
			err = connect.NewExitError(connect.ExecResult{Stderr: result.Stderr, ExitCode: result.ExitCode})
		}
		output, isComplete := strings.CutSuffix(string(result.Stdout), "\nend")
		lines := strings.Split(output, "\n")
		if err != nil || !isComplete || len(lines) > len(batches) {
			return skipped, directoryError(dir.Path, err)
		}
		for i, line := range lines {
			if err := addSkipped(skipped, batches[i], line); err != nil {
				return skipped, directoryError(dir.Path, err)
			}
			files = files[len(batches[i]):]
		}
	}
	return skipped, nil
}

func (f fileSystem) ReadFiles(ctx context.Context, dir observe.DirectoryID, files []sdk.File, read func(sdk.File, io.Reader) error) (connect.FileErrors, error) {
	if err := connect.CheckFileNames(files); err != nil {
		return nil, err
	}
	skipped := connect.FileErrors{}
	marker := rand.Text()
	for len(files) > 0 {
		batches, words := nextBatches(files, 112<<10) // sshd passes a command as one argument, of at most 128 KiB
		stream, err := f.shell.Start(ctx, append([]string{"sh", "-c", readFilesScript, "sh", dir.Path, dir.Inode, marker}, words...))
		if err != nil {
			return skipped, err
		}
		err = readBatches(bufio.NewReaderSize(connect.ContextReader(ctx, stream), connect.MaxLine), marker, batches, skipped, read)
		if err := errors.Join(err, stream.Close()); err != nil {
			return skipped, directoryError(dir.Path, err)
		}
		files = files[min(len(files), len(batches)*batchSize):]
	}
	return skipped, nil
}

// readBatches parses the output of readFilesScript.
func readBatches(output *bufio.Reader, marker string, batches [][]sdk.File, skipped connect.FileErrors, read func(sdk.File, io.Reader) error) error {
	for _, batch := range batches {
		line, err := output.ReadSlice('\n')
		if err != nil {
			return err
		}
		if err := addSkipped(skipped, batch, string(line)); err != nil {
			return err
		}
		for _, file := range batch {
			if skipped[file.Name] != nil {
				continue
			}
			if err := connect.ReadExactly(file, output, read); err != nil {
				return err
			}
			next := make([]byte, len(marker))
			if _, err := io.ReadFull(output, next); err != nil {
				return err
			}
			if string(next) != marker {
				return fmt.Errorf("%w: %s has another size", connect.ErrFileChanged, file.Name)
			}
		}
	}
	rest, err := io.ReadAll(io.LimitReader(output, 100))
	if err != nil {
		return err
	}
	if string(rest) != "end" {
		return errIncomplete
	}
	return nil
}
