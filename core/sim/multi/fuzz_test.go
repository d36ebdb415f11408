package multi

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// Parsing yields only known flags, and no more values than there were arguments.
func FuzzParseArguments(f *testing.F) {
	f.Add("-m QM1 -t all *")
	f.Add("-mQM1 -lla -lf 64 --")
	f.Add("-l -z - -t")
	f.Fuzz(func(t *testing.T, line string) {
		known := []string{"m=", "z", "l", "ll", "lla", "lf=", "t="} // a trailing = means that the flag takes a value
		args := strings.Split(line, " ")
		parsed, operands, err := parseArguments(args, known)
		if err != nil {
			return
		}
		consumed := len(operands)
		for name, values := range parsed {
			takesValue := slices.Contains(known, name+"=")
			if !takesValue && !slices.Contains(known, name) {
				t.Errorf("parsed flag %q, which is not known", name)
			}
			for _, v := range values {
				consumed++
				if takesValue && !slices.Contains(args, "-"+name+v) {
					consumed++ // the value was a separate argument
				}
			}
		}
		if consumed > len(args) {
			t.Errorf("%q parsed as flags %v and operands %q, which is more than the input", args, parsed, operands)
		}
	})
}

// parseHostState never accepts an unsupported format version or a negative file system
// size.
func FuzzHostState(f *testing.F) {
	f.Add([]byte(`{"Format":1,"Name":"lnx1","Release":"9.4","Quiescing":["QM1"]}`))
	f.Add([]byte(`{"Format":2}`))
	f.Fuzz(func(t *testing.T, content []byte) {
		if s, err := parseHostState(content); err == nil && (s.Format != hostFormat || s.FileSystem < 0) {
			t.Errorf("accepted an invalid state: %+v", s)
		}
	})
}

// Removing a stanza (section) from mqs.ini leaves all other stanzas intact.
func FuzzRemoveStanza(f *testing.F) {
	f.Add([]byte("QueueManager:\n Name=QM1\nQueueManager:\n Name=A\nLog:\n"))
	f.Add([]byte("QueueManager:\r\n   Name=QM1\r\n# QM1"))
	f.Fuzz(func(t *testing.T, content []byte) {
		ini := machineIni{content, mqini.Parse(content)}
		after, err := ini.removeStanza("QueueManager", "QM1")
		if err != nil {
			if !bytes.Equal(after.content, content) {
				t.Errorf("a failed removal changed the content %q", content)
			}
			return
		}
		// A stanza with several Name attributes is ambiguous and must stay.
		isRemoved := func(s mqini.Stanza) bool {
			name, _ := s.Get("Name")
			return strings.EqualFold(s.Name, "QueueManager") && name == "QM1" && len(s.All("Name")) <= 1
		}
		var want, got []mqini.Stanza
		for _, s := range ini.file.Stanzas {
			if !isRemoved(s) {
				want = append(want, s)
			}
		}
		got = mqini.Parse(after.content).Stanzas
		if !slices.EqualFunc(want, got, sameStanza) {
			t.Errorf("%q: %v, want %v", content, got, want)
		}
	})
}

// Every simulated MQ command terminates, and prints a message if it fails, unless -z
// suppresses its output.
func FuzzRun(f *testing.F) {
	for name, c := range commands() {
		f.Add(name+" QM1", "")
		for _, flag := range c.supported {
			f.Add(name+" -"+strings.TrimSuffix(flag, "=")+" QM1 -m QM1 -t all *", "DISPLAY QMGR ALL\n")
		}
	}
	now := time.Date(2026, 3, 10, 22, 0, 0, 0, time.UTC)
	h, err := Create(Options{Disk: crashtest.New(), Now: func() time.Time { now = now.Add(time.Millisecond); return now }, NoSync: true}, Settings{})
	if err != nil {
		f.Fatal(err)
	}
	for _, line := range []string{"crtmqm -ll -lf 64 -q QM1", "crtmqm -lc -lf 64 QM2"} {
		if result := h.Run(f.Context(), strings.Fields(line), nil); result.Code != 0 {
			f.Fatalf("%s", result.Err)
		}
	}
	f.Fuzz(func(t *testing.T, line, stdin string) {
		if strings.Contains(line, "crtmqm") && len(h.Managers()) > 5 {
			return // limit the number of queue managers, because each takes a megabyte of memory
		}
		result := h.Run(t.Context(), strings.Split(line, " "), []byte(stdin))
		if result.Code != 0 && len(result.Err) == 0 && len(result.Out) == 0 && !strings.Contains(line, "-z") {
			t.Errorf("%q: exit code %d without output", line, result.Code)
		}
	})
}
