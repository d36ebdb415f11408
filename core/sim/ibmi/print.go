package ibmi

import (
	"context"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
)

// This file formats the printed output of CL commands in IBM i's layouts, and implements
// the two commands that print a journal and a receiver.

// Date layouts of a job that uses the month/day/year format, DATFMT(*MDY).
const (
	dateLayout     = "01/02/06"
	dateTimeLayout = "01/02/06  15:04:05"
)

// formatDate formats the date of t, with zeros for the zero time.
func formatDate(t time.Time) string {
	if t.IsZero() {
		return "00/00/00"
	}
	return t.Format(dateLayout)
}

// formatDateTime formats t, with zeros for the zero time.
func formatDateTime(t time.Time) string {
	if t.IsZero() {
		return "00/00/00  00:00:00"
	}
	return t.Format(dateTimeLayout)
}

// field is a line of printed output, such as "Journal . . . . : AMQAJRN".
type field struct {
	name  string
	value any
}

// fieldWidth is the width of a field's name and the dots that follow it.
const fieldWidth = 28

func (f field) String() string {
	name := f.name + " "
	for width := utf8.RuneCountInString(name); width < fieldWidth; width++ {
		name += string(". "[width%2]) // align the dots across lines
	}
	return strings.TrimRight(fmt.Sprintf("%s:   %v", name, f.value), " ")
}

// print appends a title and fields to the command's output.
func (c *call) print(title string, fields ...field) {
	var b strings.Builder
	if title != "" {
		b.WriteString(center(title) + "\n")
	}
	for _, f := range fields {
		b.WriteString(f.String() + "\n")
	}
	c.result.Output += b.String()
}

const pageWidth = 76

// center centers a title on the page.
func center(title string) string {
	return strings.Repeat(" ", max(0, pageWidth-utf8.RuneCountInString(title))/2) + title
}

// printTable prints rows, the first of which holds the headings, in aligned columns.
// Without data rows it prints "(no <noun>)".
func (c *call) printTable(title, noun string, rows [][]string) {
	if len(rows) == 1 {
		c.result.Output += center(title) + "\n(no " + noun + ")\n"
		return
	}
	var widths []int
	for _, row := range rows {
		for i, cell := range row {
			if i == len(widths) {
				widths = append(widths, 0)
			}
			widths[i] = max(widths[i], utf8.RuneCountInString(cell))
		}
	}
	var b strings.Builder
	b.WriteString(center(title) + "\n")
	for _, row := range rows {
		var line strings.Builder
		for i, cell := range row {
			line.WriteString(cell + strings.Repeat(" ", widths[i]-utf8.RuneCountInString(cell)+2))
		}
		b.WriteString(strings.TrimRight(line.String(), " ") + "\n")
	}
	c.result.Output += b.String()
}

// showJournal implements WRKJRNA. It prints the journal's attributes followed by its
// receiver directory (the list of its receivers). With DETAIL(*RCVDIR), it prints only
// the directory.
func showJournal(_ context.Context, c *call) error {
	journal, err := c.sys.Journal(c.args.object("JRN", defaultLib))
	if err != nil {
		return err
	}
	receivers := c.sys.Receivers(journal.ID)
	if c.args.has("DETAIL", "*RCVDIR") {
		c.result.Output += formatDirectory(receivers)
		return nil
	}
	c.print("Work with Journal Attributes",
		field{"Journal", journal.Name}, field{"Library", journal.Library},
		field{"Attached receiver", journal.Attached.Name}, field{"Library", journal.Attached.Library},
		field{"Message queue", messageQueue(journal).Name}, field{"Library", messageQueue(journal).Library},
		field{"Manage receivers", ifElse(journal.UserManaged, "*USER", "*SYSTEM")},
		field{"Delete receivers", ifElse(journal.DeleteReceivers, "*YES", "*NO")},
		field{"Receiver size options", sizeOption(journal)},
		field{"Journal type", ifElse(journal.Remote, "*REMOTE", "*LOCAL")},
		field{"Number of receivers", len(receivers)},
	)
	c.result.Output += formatDirectory(receivers)
	return nil
}

// formatDirectory formats the receiver directory. It shows dates without the time of day,
// and sizes in KB.
func formatDirectory(receivers []os400.Receiver) string {
	var b strings.Builder
	total := int64(0)
	for _, r := range receivers {
		total += kilobytes(r.Size)
	}
	b.WriteString(strings.Repeat(" ", 29) + "Receiver Directory\n")
	fmt.Fprintf(&b, "Total size of receivers (in kilobytes). . . . . . :   %d\n", total)
	b.WriteString("                              Attach     Save                    Size\n")
	b.WriteString("Number   Receiver    Library    Date       Date        Status       (K)\n")
	for _, r := range receivers {
		fmt.Fprintf(&b, "%s    %-10s  %-10s %-8s   %-8s    %-8s %8d\n",
			directoryNumber(r), r.Name, r.Library, formatDate(r.Attach), formatDate(r.Save), r.Status, kilobytes(r.Size))
	}
	return b.String()
}

// directoryNumber returns a receiver's five-digit number in the directory: two digits for
// the chain (an unbroken sequence of receivers) and three for the receiver's position in
// that chain.
func directoryNumber(r os400.Receiver) string {
	return fmt.Sprintf("%02d%03d", r.Number.Chain, r.Number.Place)
}

// showReceiver implements DSPJRNRCVA.
func showReceiver(_ context.Context, c *call) error {
	r, err := c.sys.Receiver(c.args.object("JRNRCV", defaultLib))
	if err != nil {
		return err
	}
	journal := r.Journal
	if journal == (os400.ID{}) {
		journal = os400.ID{Library: "", Name: "*NONE"}
	}
	var b strings.Builder
	printLine := func(layout string, args ...any) {
		b.WriteString(strings.TrimRight(fmt.Sprintf(layout, args...), " ") + "\n")
	}
	printLine("Receiver . . . . . . :   %-10s      Library . . . :   %s", r.Name, r.Library)
	printLine("Journal  . . . . . . :   %-10s      Library . . . :   %s", journal.Name, journal.Library)
	printLine("Threshold (K)  . . . :   %-10d      Size (K) . . :   %d", r.Threshold, kilobytes(r.Size))
	printLine("Attach date / time . :   %s", formatDateTime(r.Attach))
	printLine("Detach date / time . :   %s", formatDateTime(r.Detach))
	printLine("Save date / time . . :   %s", formatDateTime(r.Save))
	printLine("Number of entries  . :   %-10d      Status . . . . :   %s", r.Entries(), r.Status)
	printLine("First sequence number:   %-10d      Last  . . . . :   %d", r.First, r.Last)
	c.result.Output += b.String()
	return nil
}

// kilobytes converts bytes to units of 1024, rounding up as the system does.
func kilobytes(size int64) int64 { return (size + 1023) / 1024 }

// messageQueue returns the queue that receives a journal's messages.
func messageQueue(j os400.Journal) os400.ID {
	if j.MessageQueue == (os400.ID{}) {
		return operatorQueue
	}
	return j.MessageQueue
}

// sizeOption returns the journal's receiver size option (RCVSIZOPT).
func sizeOption(j os400.Journal) string {
	if j.SizeOption == "" {
		return "*NONE"
	}
	return "*" + j.SizeOption
}

func ifElse(cond bool, yes, no string) string {
	if cond {
		return yes
	}
	return no
}
