package ibmi

import (
	"errors"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
)

// poolRows is a response of ASP_INFO, with capacities in millions of bytes. ASP 2 is
// full, and the rows of ASPs 3 to 5 are invalid.
const poolRows = "ASP_NUMBER,ASP_TYPE,TOTAL_CAPACITY,TOTAL_CAPACITY_AVAILABLE\n1,SYSTEM,70564,21034\n2,USER,1000,0\n3,USER,0,0\n4,USER,10,11\n5,USER,ten,1\n"

// ReadSpace reads the size and free space of an auxiliary storage pool (ASP), from a
// SPACE query or else from the SQL service ASP_INFO. ASP 1 is the system pool, *SYSTEM.
func TestReadSpace(t *testing.T) {
	systemWithResponse := func(key, body string) *fakeSystem { return &fakeSystem{responses: map[string]string{key: body}} }
	const spaceKey, sqlKey = "SPACE QM1: *SYSTEM", "SQL QM1: QSYS2.ASP_INFO ASP_NUMBER='1'"
	tests := []struct {
		name    string
		system  *fakeSystem
		asp     int
		want    disk.Space
		wantErr string
	}{
		{"SPACE query", systemWithResponse(spaceKey, "size 64000000\nfree 1000\n"), 1, disk.Space{Size: 64000000, Free: 1000}, ""},
		{"SPACE response in another layout", systemWithResponse(spaceKey, "\r\nFREE\t0 bytes\r\nSIZE 5 bytes\r\nused 5\r\n"), 1, disk.Space{Size: 5}, ""},
		{"without a limit", systemWithResponse(spaceKey, "size *NOMAX\nfree *NOMAX\n"), 1, disk.Space{}, ""},
		{"a user pool", systemWithResponse("SPACE QM1: 2", "size 10\nfree 9\n"), 2, disk.Space{Size: 10, Free: 9}, ""},
		{"fallback to ASP_INFO", systemWithResponse(sqlKey, poolRows), 1, disk.Space{Size: 70564 * million, Free: 21034 * million}, ""},
		{"a full pool", systemWithResponse("SQL QM1: QSYS2.ASP_INFO ASP_NUMBER='2'", poolRows), 2, disk.Space{Size: 1000 * million}, ""},

		{"pool number 0 means unknown", systemWithResponse(spaceKey, "size 5\nfree 5\n"), 0, disk.Space{}, "is not known"},
		{"pool number too large", systemWithResponse(spaceKey, "size 5\nfree 5\n"), 256, disk.Space{}, "is not known"},
		{"no response", &fakeSystem{}, 1, disk.Space{}, "no response: SPACE QM1: *SYSTEM; no response: SQL QM1: QSYS2.ASP_INFO ASP_NUMBER='1'"},
		{"no size", systemWithResponse(spaceKey, "free 5\n"), 1, disk.Space{}, `size "" or free space "5"`},
		{"size in a unit other than bytes", systemWithResponse(spaceKey, "size 5 GiB\nfree 5\n"), 1, disk.Space{}, `"size 5 GiB" is not a number`},
		{"duplicate line", systemWithResponse(spaceKey, "size 5\nfree 5\nfree 6\n"), 1, disk.Space{}, "duplicate free"},
		{"free space exceeds the size", systemWithResponse(spaceKey, "size 5\nfree 6\n"), 1, disk.Space{}, `free space "6"`},
		{"unlimited size with limited free space", systemWithResponse(spaceKey, "size *NOMAX\nfree 6\n"), 1, disk.Space{}, `size "*nomax"`},
		{"no row", systemWithResponse("SQL QM1: QSYS2.ASP_INFO ASP_NUMBER='9'", poolRows), 9, disk.Space{}, "no row for ASP 9"},
		{"no capacity", systemWithResponse("SQL QM1: QSYS2.ASP_INFO ASP_NUMBER='3'", poolRows), 3, disk.Space{}, "line 4: implausible capacity: 0 of 0"},
		{"more available than the capacity", systemWithResponse("SQL QM1: QSYS2.ASP_INFO ASP_NUMBER='4'", poolRows), 4, disk.Space{}, "line 5: implausible capacity: 11 of 10"},
		{"capacity is not a number", systemWithResponse("SQL QM1: QSYS2.ASP_INFO ASP_NUMBER='5'", poolRows), 5, disk.Space{}, "line 6: TOTAL_CAPACITY"},
		{"a column is missing", systemWithResponse(sqlKey, "ASP_NUMBER,TOTAL_CAPACITY\n1,5\n"), 1, disk.Space{}, "no column TOTAL_CAPACITY_AVAILABLE"},
		{"truncated", systemWithResponse(sqlKey, "ASP_NUMBER,\"TOTAL"), 1, disk.Space{}, "reading the header"},
	}
	for _, test := range tests {
		got, err := ReadSpace(t.Context(), test.system, testTarget, test.asp)
		if got != test.want || (err == nil) != (test.wantErr == "") || err != nil && !strings.Contains(err.Error(), test.wantErr) {
			t.Errorf("%s: got %+v, %v; want %+v, error %q", test.name, got, err, test.want, test.wantErr)
		}
	}
	if _, err := ReadSpace(t.Context(), &fakeSystem{}, testTarget, 1); !errors.As(err, new(*mq.NoResponseError)) {
		t.Errorf("got %v, want a no-response error", err)
	}
}

func FuzzReadPool(f *testing.F) {
	f.Add([]byte(poolRows), 1)
	f.Add([]byte("ASP_NUMBER,TOTAL_CAPACITY,TOTAL_CAPACITY_AVAILABLE\n1,1099511627776,1099511627776\n"), 1)
	f.Fuzz(func(t *testing.T, body []byte, asp int) {
		space, err := readPool(body, asp)
		if space.Free < 0 || space.Free > space.Size || (err == nil) != (space.Size > 0) {
			t.Errorf("readPool(%q) = %+v, %v; want plausible sizes or only an error", body, space, err)
		}
	})
}

func TestRolesOfASPs(t *testing.T) {
	system := &fakeSystem{responses: map[string]string{"SPACE QM1: *SYSTEM": "size 100\nfree 1\n"}}
	for asp, want := range map[int]string{1: "log, data, errors, trace", 2: "data, errors, trace", 33: "errors, trace"} {
		disks, _ := ReadDisks(t.Context(), system, testTarget, observe.JournalLocation{Journal: "AMQAJRN", ASP: asp})
		if got := disks.Merge().Of(disk.Errors); got.RoleNames() != want || got.Percent() != 99 {
			t.Errorf("with the journal in ASP %d, the system ASP is %+v, want the roles %s", asp, got, want)
		}
	}
}
