package jes

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/zossim"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

var (
	definePattern = lazyregexp.New(`^DEF(?:INE)? CL(?:USTER)? ?\(.*?\bNAME ?\( ?'?([^' ()]+)`)
	spacePattern  = lazyregexp.New(`\b(?:CYL(?:INDERS?)?|TRACKS|TRK|REC(?:ORDS)?|KILOBYTES|KB|MEGABYTES|MB|MODEL|DATACLAS+) ?\(`)
	// reproPattern captures the keyword and the value of the input and of the output.
	reproPattern = lazyregexp.New(`^REPRO (INFILE|IFILE|INDATASET|IDS) ?\('?([^' ()]+)'?\) (OUTFILE|OFILE|OUTDATASET|ODS) ?\('?([^' ()]+)'?\)$`)
	// deletePattern matches the deletion of a cluster. The group deletes archive logs.
	deletePattern  = lazyregexp.New(`^DEL(?:ETE)? '?([^' ]+)'?(?: (?:CLUSTER|CL|PURGE|ERASE))*$`)
	archivePattern = lazyregexp.New(`\.ARC[12]\.`)
)

const (
	bypassed   = "IDC3202I ABOVE TEXT BYPASSED UNTIL NEXT COMMAND. CONDITION CODE IS 12"
	terminated = "IDC3003I FUNCTION TERMINATED. CONDITION CODE IS 12"
)

// withDataSet calls do with the group that has a data set. If none has it, the group is the
// one that the name refers to, as in MQ.QM01.BSDS01.
func (x *execution) withDataSet(ctx context.Context, write bool, name string, do func(g *zossim.Group, exists bool) error) error {
	return x.use(ctx, write, func(e *sim.Estate) error {
		for _, g := range e.Groups() {
			if names, err := g.DataSets(); err != nil {
				return err
			} else if slices.Contains(names, name) {
				return do(g, true)
			}
		}
		g, err := findGroup(e, strings.Split(name, "."))
		if err != nil {
			return err
		}
		return do(g, false)
	})
}

// allocate checks that the data sets of a step's DD statements exist.
func (x *execution) allocate(ctx context.Context, s Step) error {
	for _, dd := range s.DDs {
		name := s.dataSet(dd.Name)
		if name == "" {
			continue
		}
		err := x.withDataSet(ctx, false, name, func(_ *zossim.Group, exists bool) error {
			if !exists {
				return fmt.Errorf("%s - DATA SET %s %w", dd.Name, name, errAllocation)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// defineCluster runs DEFINE CLUSTER. A simulated data set has no attributes, so those in
// the command have no effect.
func (x *execution) defineCluster(ctx context.Context, text string) ([]string, int, error) {
	match := definePattern.FindStringSubmatch(text)
	if match == nil || strings.Count(text, "(") != strings.Count(text, ")") || !spacePattern.MatchString(text) {
		return []string{bypassed}, codeRejected, nil
	}
	switch err := x.withDataSet(ctx, true, match[1], func(g *zossim.Group, _ bool) error { return g.DefineDataSet(match[1]) }); {
	case errors.Is(err, zossim.ErrInvalid):
		return []string{"IDC3203I ITEM '" + match[1] + "' DOES NOT ADHERE TO RESTRICTIONS", bypassed}, codeRejected, nil
	case errors.Is(err, fs.ErrExist), errors.Is(err, zossim.ErrInUse):
		return []string{"IDC3013I DUPLICATE DATA SET NAME", "IDC3009I ** VSAM CATALOG RETURN CODE IS 8 - REASON CODE IS IGG0CLEH-38", terminated}, codeRejected, nil
	default:
		return []string{"IDC0508I DATA ALLOCATION STATUS FOR VOLUME MQV001 IS 0"}, 0, err
	}
}

func (x *execution) repro(ctx context.Context, s Step, text string) ([]string, int, error) {
	match := reproPattern.FindStringSubmatch(text)
	if match == nil {
		return []string{bypassed}, codeRejected, nil
	}
	var names []string
	for operand := range slices.Chunk(match[1:], 2) {
		name := operand[1]
		if strings.HasSuffix(operand[0], "FILE") {
			name = s.dataSet(name)
		}
		names = append(names, name)
	}
	err := x.withDataSet(ctx, true, names[1], func(g *zossim.Group, _ bool) error { return g.CopyDataSet(names[0], names[1]) })
	if errors.Is(err, zossim.ErrInvalid) || errors.Is(err, fs.ErrNotExist) || errors.Is(err, zossim.ErrInUse) {
		return []string{"IDC3300I  ERROR OPENING " + err.Error(), terminated}, codeRejected, nil
	}
	return nil, 0, err
}

func (x *execution) deleteCluster(ctx context.Context, name string) ([]string, int, error) {
	notDeleted := "IDC0551I ** ENTRY " + name + " NOT DELETED"
	switch err := x.withDataSet(ctx, true, name, func(g *zossim.Group, _ bool) error { return g.DeleteDataSet(name) }); {
	case errors.Is(err, zossim.ErrInUse):
		return []string{"IKJ56225I DATA SET " + name + " ALREADY IN USE, TRY LATER", notDeleted}, 8, nil
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, zossim.ErrInvalid):
		return []string{"IDC3012I ENTRY " + name + " NOT FOUND", "IDC3009I ** VSAM CATALOG RETURN CODE IS 8 - REASON CODE IS IGG0CLEG-42", notDeleted}, 8, nil
	default:
		return []string{"IDC0550I ENTRY (C) " + name + " DELETED"}, 0, err
	}
}
