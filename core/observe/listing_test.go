package observe

import (
	"strconv"
	"strings"
	"testing"
	"time"
)

// A line of a directory listing has the form "name size [mtime owner mode]", in which a
// dash means unknown. Each case follows a blank line, so errors must name line 2.
func TestParseListing(t *testing.T) {
	at := time.Date(2026, 5, 27, 20, 0, 0, 5e8, time.UTC)
	for _, c := range []struct {
		line    string
		want    ListedFile
		wantErr string
	}{
		{"S0000001.LOG 16785408", ListedFile{Name: "S0000001.LOG", Bytes: 16785408}, ""},
		{"S0000001.LOG 0 2026-05-27T20:00:00.5Z mqm:mqm -rw-rw----", ListedFile{Name: "S0000001.LOG", Bytes: 0, Modified: at, Owner: "mqm:mqm", Mode: "-rw-rw----"}, ""},
		{"  x\t7  2026-05-27T20:00:00.5Z\r", ListedFile{Name: "x", Bytes: 7, Modified: at}, ""},
		{"x 7 - - -", ListedFile{Name: "x", Bytes: 7}, ""},
		{`"a b" 7 - "NT AUTHORITY\\SYSTEM" drwxrws---`, ListedFile{"a b", 7, time.Time{}, `NT AUTHORITY\SYSTEM`, "drwxrws---"}, ""},
		{`"a\"b" 7`, ListedFile{Name: `a"b`, Bytes: 7}, ""},
		{"S0000001.LOG", ListedFile{}, "has no size"},
		{"S0000001.LOG x", ListedFile{}, "invalid size"},
		{"S0000001.LOG -1", ListedFile{}, "invalid size"},
		{"S0000001.LOG 1 yesterday", ListedFile{}, "invalid time"},
		{"S0000001.LOG 1 - mqm rw", ListedFile{}, "invalid mode"},
		{"a b 7", ListedFile{}, "invalid size"},
		{"a 7 - mqm -rw-rw---- x", ListedFile{}, "after the mode"},
		{`"a 7`, ListedFile{}, "is not closed"},
		{`"a"7`, ListedFile{}, "after a quote"},
		{"active/S0000001.LOG 7", ListedFile{}, "invalid file name"},
		{`"" 7`, ListedFile{}, "invalid file name"},
	} {
		files, err := ParseListing([]byte("\n" + c.line + "\n"))
		if c.wantErr != "" {
			if err == nil || !strings.Contains(err.Error(), c.wantErr) || !strings.Contains(err.Error(), "line 2") {
				t.Errorf("%q: got error %v, want %q in line 2", c.line, err, c.wantErr)
			}
			continue
		}
		if err != nil || len(files) != 1 || files[0] != c.want {
			t.Errorf("%q: got %+v, %v; want %+v", c.line, files, err, c.want)
		}
	}
	if _, err := ParseListing([]byte("a 1\na 2\n")); err == nil {
		t.Error("a duplicate name was accepted")
	}
}

func FuzzParseListing(f *testing.F) {
	for _, body := range []string{"S0000001.LOG 16785408\n", "S0000001.LOG 0 2026-05-27T20:00:00.5Z mqm:mqm -rw-rw----\r\n", "\"a b\" 7 - \"x y\" drwxrws---\n", "a 1\na 2\n", "\"", ""} {
		f.Add([]byte(body))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		files, err := ParseListing(body)
		if err != nil {
			if files != nil {
				t.Errorf("%q: an error and %d files", body, len(files))
			}
			return
		}
		names := map[string]bool{}
		for _, file := range files {
			if file.Name == "" || file.Bytes < 0 || names[file.Name] || strings.Contains(file.Name, "/") {
				t.Errorf("%q: got an invalid or duplicate file %+v", body, file)
			}
			names[file.Name] = true
			line := strconv.Quote(file.Name) + " " + strconv.FormatInt(file.Bytes, 10) + "\n"
			if again, err := ParseListing([]byte(line)); err != nil || again[0].Name != file.Name || again[0].Bytes != file.Bytes {
				t.Errorf("%q: read again %+v, %v", line, again, err)
			}
		}
	})
}
