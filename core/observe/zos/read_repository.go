package zos

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
)

// BackupTable is the table of the shared repository in which each backup of a
// structure has its row.
const BackupTable = "CSQ.ADMIN_B_STRBACKUP"

// The columns of the table are not documented. These are the names under which
// they are looked for, the first that is there; all that are known are of sites
// and programs that read the table.
var (
	structureColumns = []string{"STRUCTURE", "STRUCTURENAME", "STRUCTURE_NAME", "STRNAME", "STRUCNAME", "CFSTRUCT", "CFSTRUCTNAME"}
	managerColumns   = []string{"QMGRNAME", "QMNAME", "QMGR_NAME", "QMGR", "QUEUE_MANAGER"}
	startColumns     = []string{"BKUPSRBA", "STARTRBA", "START_RBA", "BKUP_START_RBA", "BACKUP_START_RBA"}
	endColumns       = []string{"BKUPERBA", "ENDRBA", "END_RBA", "BKUP_END_RBA", "BACKUP_END_RBA"}
	timeColumns      = []string{"BKUPTIME", "BKUP_TIME", "BACKUP_TIME", "BACKUPTIME", "END_TIME", "TIMESTAMP"}
	groupColumns     = []string{"QSGNAME", "QSG_NAME", "QSG"}
)

// readRepository reads the rows of the backups.
func (r *reader) readRepository() {
	body, err := r.ask(mq.DB2, r.target.Name, BackupTable)
	if err != nil {
		r.unheard(finding.NotChecked, "rows of "+BackupTable, []mq.Question{{Language: mq.DB2, QueueManager: r.target.Name, Text: BackupTable}}, err)
		return
	}
	rows, err := readBackupRows(body, r.target.Name)
	if err != nil {
		r.open(finding.FactsUnreadable, "DB2 %s: %s: %v", r.target.Name, BackupTable, err)
	}
	r.group.Repository, r.group.HasRepository = rows, err == nil
	r.strangers(rows)
}

// strangers finds rows of structures that DISPLAY CFSTRUCT did not show: either a
// structure is missing from the displays, and what its recovery needs is not
// known, or the table is another group's.
func (r *reader) strangers(rows []BackupRow) {
	if !r.defined { // not asked, or not answered: that is said elsewhere
		return
	}
	var names []string
	for _, row := range rows {
		s := r.structures[strings.ToUpper(row.Structure)]
		if (s == nil || !s.Defined.Known) && !slices.Contains(names, row.Structure) {
			names = append(names, row.Structure)
		}
	}
	if len(names) > 0 {
		r.open(finding.FactsUnreadable, "DB2 %s: %s has rows of %s, which DISPLAY CFSTRUCT does not show: a structure is missing there, or the table is of another group",
			r.target.Name, BackupTable, list(names))
	}
}

// readBackupRows reads the table. Rows of other groups are left out.
func readBackupRows(body []byte, group string) ([]BackupRow, error) {
	t, err := mq.ReadTable(body)
	if err != nil {
		return nil, err
	}
	for _, names := range [][]string{structureColumns, managerColumns, endColumns} {
		if column(t, names) == "" {
			return nil, fmt.Errorf("it has none of the columns %s", strings.Join(names, ", "))
		}
	}
	get := func(row mq.Row, names []string) string { return row.Text(column(t, names)) }
	var rows []BackupRow
	for _, row := range t.Rows() {
		if of := get(row, groupColumns); of != "" && strings.TrimRight(of, "@") != strings.TrimRight(group, "@") {
			continue
		}
		found := BackupRow{
			Structure: get(row, structureColumns), QueueManager: get(row, managerColumns),
			Start: positionOf(hexadecimal(get(row, startColumns))), End: positionOf(hexadecimal(get(row, endColumns))),
			Line: row.Line,
		}
		for _, place := range [][]string{startColumns, endColumns} {
			if text := hexadecimal(get(row, place)); text != "" && !positionOf(text).Known() {
				return nil, fmt.Errorf("line %d: %q is no RBA", row.Line, text)
			}
		}
		if at := get(row, timeColumns); at != "" {
			if found.At, err = mq.ParseStamp(at); err != nil {
				return nil, fmt.Errorf("line %d: %w", row.Line, err)
			}
		}
		rows = append(rows, found)
	}
	return rows, nil
}

// column gives the first of the names that the table has; empty: none.
func column(t *mq.Table, names []string) string {
	for _, name := range names {
		if t.Has(name) {
			return name
		}
	}
	return ""
}

// hexadecimal takes the marks off a value that was CHAR FOR BIT DATA: X'...'.
func hexadecimal(text string) string {
	if inner, ok := strings.CutPrefix(strings.ToUpper(text), "X'"); ok {
		return strings.TrimSuffix(inner, "'")
	}
	return text
}
