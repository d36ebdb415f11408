package transcript

import (
	"bytes"
	"encoding/csv"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/internal/lazyregexp"

	"github.com/mqhk/mqhk/core/mq"
)

// columnKind selects how a column's cells are anonymised.
type columnKind uint8

const (
	plainColumn       columnKind = iota // numbers, times and known values; any other word is treated as a name
	nameColumn                          // one name
	segmentColumn                       // a segment name
	textColumn                          // program-generated text
	personalColumn                      // text written by people
	jobColumn                           // an IBM i job: number, user and job name, as in 123456/USER/JOB
	programColumn                       // a program name; the names of MQ's own programs are kept
	digestColumn                        // hexadecimal digits
	incarnationColumn                   // key=value pairs that identify a log; see rewriteIncarnation
)

// columnKinds classifies columns by their full name.
var columnKinds = map[string]columnKind{
	"JOURNAL_RECEIVER_NAME": segmentColumn, "ATTACHED_JOURNAL_RECEIVER_NAME": segmentColumn,
	"PREVIOUS_JOURNAL_RECEIVER": segmentColumn, "NEXT_JOURNAL_RECEIVER": segmentColumn, "SEGMENT": segmentColumn,
	"LIBRARY": nameColumn, "QUEUE_MANAGER": nameColumn, "STORE": nameColumn, "INCARNATION": incarnationColumn, "LINEAGE": incarnationColumn,
	"JOURNAL_NAME": nameColumn, "SOURCE_JOURNAL": nameColumn, "REMOTE_JOURNAL": nameColumn,
	"REMOTE_DATABASE_NAME": nameColumn, "RDB_NAME": nameColumn, "DEVICE_DESCRIPTION_NAME": nameColumn,
	"MESSAGE_QUEUE": nameColumn, "MESSAGE_QUEUE_NAME": nameColumn,
	"HOST_NAME": nameColumn, "USER_NAME": nameColumn, "AUTHORIZATION_NAME": nameColumn, "JOURNAL_ASPGRP": nameColumn,
	"FROM_JOB": jobColumn, "JOB_NAME": jobColumn,
	"MESSAGE_TOKENS": textColumn, "REASON": personalColumn, "TEXT": personalColumn, "JOURNAL_TEXT": personalColumn, "DESCRIPTIVE_TEXT": personalColumn,
	"FROM_PROGRAM": programColumn, "SHA256": digestColumn, "MESSAGE_KEY": digestColumn, "ASSOCIATED_MESSAGE_KEY": digestColumn,
}

// columnSuffixes classifies the remaining columns by suffix.
var columnSuffixes = []struct {
	suffix string
	kind   columnKind
}{
	{"_LIBRARY", nameColumn}, {"_SYSTEM", nameColumn}, {"_USER", nameColumn}, {"_ASP_NAME", nameColumn},
	{"_ASP_GROUP", nameColumn}, {"_TEXT", textColumn},
}

func columnKindOf(name string) columnKind {
	name = strings.ToUpper(strings.TrimSpace(name))
	if kind, ok := columnKinds[name]; ok {
		return kind
	}
	for _, s := range columnSuffixes {
		if strings.HasSuffix(name, s.suffix) {
			return s.kind
		}
	}
	return plainColumn
}

// rewriteTable rewrites a CSV response cell by cell. The first line names the columns.
func (s *anonymiser) rewriteTable(body []byte) ([]byte, error) {
	if len(bytes.TrimSpace(body)) == 0 {
		return body, nil
	}
	r := csv.NewReader(bytes.NewReader(body))
	r.FieldsPerRecord = -1
	rows, err := r.ReadAll()
	if err != nil {
		return nil, fmt.Errorf("not CSV, so names in it cannot be found: %w", err)
	}
	rows = slices.DeleteFunc(rows, mq.IsBlankRecord)
	if len(rows) == 0 {
		return body, nil
	}
	kinds := make([]columnKind, len(rows[0]))
	for i, name := range rows[0] {
		kinds[i] = columnKindOf(name)
		if kinds[i] == plainColumn && !columnNames[strings.ToUpper(strings.TrimSpace(name))] {
			rows[0][i] = s.rewriteFreeText(name, lenient)
		}
	}
	for _, row := range rows[1:] {
		for i := range row {
			kind := plainColumn
			if i < len(kinds) {
				kind = kinds[i]
			}
			row[i] = s.rewriteCell(kind, row[i])
		}
	}
	var out bytes.Buffer
	w := csv.NewWriter(&out)
	if err := w.WriteAll(rows); err != nil {
		return nil, err
	}
	return out.Bytes(), nil
}

// digest matches a hexadecimal hash or message key. It requires a digit, so that it does
// not match a name that consists of the letters A to F.
var digest = lazyregexp.New(`^(0[xX])?[0-9A-Fa-f]*[0-9][0-9A-Fa-f]*$`)

func (s *anonymiser) rewriteCell(kind columnKind, cell string) string {
	switch kind {
	case nameColumn:
		return s.rewriteName(cell)
	case segmentColumn:
		return s.rewriteSegment(cell)
	case personalColumn:
		return s.rewriteUserText(cell)
	case textColumn:
		return s.rewriteFreeText(cell, strict)
	case digestColumn:
		if len(cell) >= 8 && digest.MatchString(cell) {
			return s.rewriteKnownNames(cell)
		}
	case incarnationColumn:
		return s.rewriteIncarnation(cell)
	case programColumn:
		return s.rewriteProgram(cell)
	case jobColumn:
		parts := strings.Split(cell, "/")
		for i := range parts {
			if !numberTimeOrMessageID.MatchString(parts[i]) {
				parts[i] = s.rewriteProgram(parts[i])
			}
		}
		return strings.Join(parts, "/")
	}
	return s.rewritePlainCell(cell)
}

// rewriteIncarnation rewrites an INCARNATION or LINEAGE cell: the key=value pairs, separated by ";
// ", that distinguish a log from an earlier log of the same name. The result still
// matches the anonymised QMID and LOGPATH attributes. Keys and times are kept.
func (s *anonymiser) rewriteIncarnation(cell string) string {
	parts := strings.Split(cell, "; ")
	for i, part := range parts {
		switch key, value, _ := strings.Cut(part, "="); key {
		case "qmid", "log": // the queue manager's ID and its log directory
			parts[i] = key + "=" + s.rewriteValue(key, value)
		case "begun", "started": // when the log and the queue manager were last started
			parts[i] = key + "=" + s.rewriteFreeText(value, strict)
		case "timelines": // times and extent names
		default:
			parts[i] = s.rewritePlainCell(part)
		}
	}
	return strings.Join(parts, "; ")
}

// rewriteProgram rewrites a program or job name. The names of MQ's own programs are kept.
func (s *anonymiser) rewriteProgram(name string) string {
	if productProgram.MatchString(strings.ToUpper(strings.TrimSpace(name))) {
		return s.rewriteKnownNames(name)
	}
	return s.rewriteName(name)
}

// rewritePlainCell rewrites a cell that should hold a number, time or state. Any other
// word is treated as a name.
func (s *anonymiser) rewritePlainCell(cell string) string {
	trimmed := strings.TrimSpace(cell)
	switch {
	case trimmed == "" || vocabulary[strings.ToUpper(trimmed)]:
		return cell
	case strings.ContainsAny(trimmed, " \t\n\r/\\:@"):
		return s.rewriteFreeText(cell, strict)
	}
	return s.rewriteIfName(cell)
}
