package wal

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"strconv"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/internal/fsys"
)

// writerDirVariable names an environment variable. If it is set, the test binary runs as
// the writer process of TestKilledWriter and writes a log in the directory that the
// variable names.
const writerDirVariable = "MQHK_WAL_KILL_TEST"

func TestMain(m *testing.M) {
	if root := os.Getenv(writerDirVariable); root != "" {
		err := commitForever(fsys.Dir(root))
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(m.Run())
}

// listSegments returns the segments in the log directory, oldest first. It skips files
// that have no header yet.
func listSegments(d fsys.FS) ([]Segment, error) {
	names, err := d.List("log")
	var segments []Segment
	for _, name := range names {
		s, err := Inspect(FileOpener(d), path.Join("log", name))
		if err != nil {
			return nil, err
		}
		if s.Start != 0 { // 0 means that the file has no header
			segments = append(segments, s)
		}
	}
	return segments, err
}

// segmentBytes is the fixed size of the writer's segments, and recordFormat makes a
// record's payload: its number, padded to 300 bytes.
const (
	segmentBytes = 16 << 10
	recordFormat = "%0300d"
)

// commitForever creates or continues the log in d. It appends numbered records and prints
// each number once the record is durable.
func commitForever(d fsys.FS) error {
	if err := d.MkdirAll("log"); err != nil {
		return err
	}
	segments, err := listSegments(d)
	if err != nil {
		return err
	}
	var w *Writer
	number := 0
	if len(segments) == 0 {
		w, err = Create(d, segmentLayout(0, segmentBytes, 0), testID, 0, Options{})
	} else {
		var got []entry
		var tail Tail
		if got, tail, err = readLog(d, segments, ReadOptions{ID: testID}); err == nil {
			number = len(got)
			w, err = Resume(d, tail, Options{})
		}
	}
	for segmentCount := len(segments); err == nil; {
		_, err = w.Commit(context.Background(), fmt.Appendf(nil, recordFormat, number))
		if errors.Is(err, ErrFull) {
			segmentCount++
			err = w.Rotate(context.Background(), segmentLayout(segmentCount+10, segmentBytes, 0))
			continue
		}
		fmt.Println(number)
		number++
	}
	return err
}

// When a writer process is killed, the log keeps every record that the process reported
// as durable, and the next process can continue the log.
func TestKilledWriter(t *testing.T) {
	root := t.TempDir()
	rounds := 6
	if testing.Short() {
		rounds = 2
	}
	lastDurable := -1
	for round := range rounds {
		lastDurable = max(lastDurable, runAndKill(t, root, 20+37*round)) // kill at a different point in each round
		d := fsys.Dir(root)
		segments, err := listSegments(d)
		must(t, err)
		got, _, err := readLog(d, segments, ReadOptions{ID: testID})
		must(t, err)
		if len(got) <= lastDurable {
			t.Fatalf("the log has %d records, but the writer reported record %d as durable", len(got), lastDurable)
		}
		for i, e := range got {
			if want := fmt.Sprintf(recordFormat, i); string(e.payload) != want {
				t.Fatalf("record %d has payload %s, want its own number", i, e.payload)
			}
		}
	}
}

// runAndKill starts a writer process, kills it after it has printed killAfterLines lines,
// and returns the last record number that it printed.
func runAndKill(t *testing.T, root string, killAfterLines int) int {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), os.Args[0])
	cmd.Env = append(os.Environ(), writerDirVariable+"="+root)
	out, err := cmd.StdoutPipe()
	must(t, err)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	must(t, cmd.Start())
	lastDurable := -1
	stdout := bufio.NewReader(out)
	for n := 0; ; n++ {
		line, err := stdout.ReadString('\n')
		if err != nil {
			if !errors.Is(err, io.EOF) {
				t.Fatal(err)
			}
			break
		}
		lastDurable, err = strconv.Atoi(strings.TrimSpace(line))
		must(t, err)
		if n == killAfterLines {
			must(t, cmd.Process.Kill())
		}
	}
	if err := cmd.Wait(); err == nil || stderr.Len() > 0 {
		t.Fatalf("the writer process failed or ended before it was killed: %v %s", err, stderr.String())
	}
	return lastDurable
}
