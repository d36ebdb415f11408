package mq

import (
	"slices"
	"strings"
	"testing"
)

func TestReadTable(t *testing.T) {
	tests := []struct {
		name, body string
		want       string // each row as "A|B@line": the cells of columns A and B, and the line number
	}{
		{"plain", "A,B\n1,2\n3,4\n", "1|2@2 3|4@3"},
		{"no final line ending", "A,B\n1,2", "1|2@2"},
		{"byte order mark", "\xef\xbb\xbfA,B\n1,2\n", "1|2@2"},
		{"CRLF", "A,B\r\n1,2\r\n", "1|2@2"},
		{"columns in reverse order", "B,A\n2,1\n", "1|2@2"},
		{"extra column", "A,X,B\n1,x,2\n", "1|2@2"},
		{"missing column", "A\n1\n", "1|@2"},
		{"lower case and blanks in the header", " a , B\n1,2\n", "1|2@2"},
		{"quoted, with a comma, a quote and a line end", "A,B\n\"1,\"\"\n1\",2\n3,4\n", "1,\"\n1|2@2 3|4@4"},
		{"blanks around cells", "A,B\n 1 ,  2\n", "1|2@2"},
		{"nulls", "A,B\n,NULL\n-,null\n", "|@2 |@3"},
		{"empty line after the header", "A,B\n\n1,2\n", "1|2@3"},
		{"header only", "A,B\n", ""},
		{"header only, no line end", "A,B", ""},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			table, err := ReadTable([]byte(test.body))
			if err != nil {
				t.Fatal(err)
			}
			var rows []string
			for _, row := range table.Rows() {
				rows = append(rows, row.Text("A")+"|"+row.Text("B")+"@"+string(rune('0'+row.Line)))
			}
			if got := strings.Join(rows, " "); got != test.want {
				t.Errorf("got %q, want %q", got, test.want)
			}
		})
	}
}

func TestReadTableInvalid(t *testing.T) {
	tests := []struct{ name, body, wantErr string }{
		{"empty", "", "empty"},
		{"a byte order mark alone", "\xef\xbb\xbf", "empty"},
		{"line ends alone", "\n\r\n", "empty"},
		{"row with too few cells", "A,B\n1,2\n3\n", "line 3"},
		{"row with too many cells", "A,B\n1,2,3\n", "line 2"},
		{"half-written last row", "A,B,C\n1,2,3\n4,5", "line 3"},
		{"quote never closed", "A,B\n1,\"2\n3,4\n", "line"},
		{"quote in the middle", "A,B\n1,2\"3\n", "line 2"},
		{"text after a quoted cell", "A,B\n1,\"2\"3\n", "line 2"},
		{"a column twice", "A,B,A\n", "duplicate column A"},
		{"a column twice, in different case", "A,b,B\n", "duplicate column B"},
		{"a column without a name", "A,\n1,2\n", "column 2 has no name"},
	}
	for _, test := range tests {
		if table, err := ReadTable([]byte(test.body)); err == nil || !strings.Contains(err.Error(), test.wantErr) {
			t.Errorf("%s: got %v, %v; want an error containing %q", test.name, table, err, test.wantErr)
		}
	}
}

// A column is found by its long name even if the header has its short system name, such
// as JRNRCV for JOURNAL_RECEIVER_NAME. Text trims a cell, while Raw keeps its trailing
// blanks.
func TestTableColumns(t *testing.T) {
	table, err := ReadTable([]byte("JRNRCV,SYS_DNAME,STATUS\n AMQA000001 ,LIBA,\n"))
	if err != nil {
		t.Fatal(err)
	}
	if !table.Has("JOURNAL_RECEIVER_NAME") || !table.Has("JOURNAL_LIBRARY") || table.Has("SIZE") {
		t.Error("Has does not match columns by their system names")
	}
	if missing := table.Missing("STATUS", "SIZE", "JOURNAL_NAME"); !slices.Equal(missing, []string{"SIZE", "JOURNAL_NAME"}) {
		t.Errorf("Missing = %q", missing)
	}
	row := table.Rows()[0]
	if row.Text("JOURNAL_RECEIVER_NAME") != "AMQA000001" || row.Raw("JRNRCV") != "AMQA000001 " || row.Raw("SIZE") != "" {
		t.Errorf("Text = %q, Raw = %q", row.Text("JOURNAL_RECEIVER_NAME"), row.Raw("JRNRCV"))
	}
	for _, c := range []struct {
		column, value string
		want          bool
	}{
		{"JOURNAL_LIBRARY", "LIBA", true},
		{"JOURNAL_LIBRARY", "LIBB", false},
		{"STATUS", "SAVED", false},    // null matches no value
		{"JOURNAL_NAME", "AMQ", true}, // a missing column matches any value
	} {
		if row.Is(c.column, c.value) != c.want {
			t.Errorf("Is(%s, %s) = %t", c.column, c.value, !c.want)
		}
	}
	if empty := (&Table{}); empty.Has("A") || len(empty.Rows()) != 0 {
		t.Error("the zero Table has columns or rows")
	}
}

func TestReadTableIgnoresBlankLines(t *testing.T) {
	for _, lines := range [][]string{{"A,B", "1,2", "3,4"}, {"A,B", `"1",2`, "3,4"}, {"A", "1", "3"}} {
		for _, blank := range []string{"   ", "\t", " \r", "\u00a0"} {
			for at := range len(lines) + 1 {
				body := strings.Join(slices.Insert(slices.Clone(lines), at, blank), "\n")
				table, err := ReadTable([]byte(body))
				if err != nil {
					t.Fatalf("%q: %v", body, err)
				}
				var got []string
				for _, row := range table.Rows() {
					got = append(got, row.Text("A"))
				}
				if !slices.Equal(got, []string{"1", "3"}) {
					t.Errorf("%q has the rows %q", body, got)
				}
			}
		}
	}
}
