package zos_test

import (
	"context"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sim/zossim/zostest"
)

// constantQuerier returns the same response to every query and counts the calls.
type constantQuerier struct {
	body  []byte
	calls map[mq.Query]int
}

func (c *constantQuerier) Query(_ context.Context, q mq.Query) (mq.Response, error) {
	c.calls[q]++
	return mq.Response{Body: c.body, At: zostest.Now}, nil
}

var fuzzTarget = mq.Target{Name: "QSG1", Platform: mq.ZOS, Group: true, Members: []string{"QMA1", "QMA2", "QMBK"}}

// FuzzRead checks that no response causes a panic, a repeated query, a query that is not
// read-only, a data set without a structure and owner, or a member without a name.
func FuzzRead(f *testing.F) {
	for _, layout := range zostest.Layouts() {
		text := string(zostest.Transcript(zostest.Group(zostest.Size{Members: 3, Structures: 2, Days: 1, Archives: 2}), layout))
		// The seeds are the short responses of a generated transcript, in which each
		// response follows a header line that starts with ">>> ".
		for block := range strings.SplitSeq(text, ">>> ") {
			_, body, _ := strings.Cut(block, "\n")
			if len(body) < 4000 {
				f.Add([]byte(body))
			}
		}
	}
	f.Add([]byte(syslog))
	f.Fuzz(func(t *testing.T, body []byte) {
		querier := &constantQuerier{body: body, calls: map[mq.Query]int{}}
		g, err := zos.Read(t.Context(), querier, fuzzTarget, zos.Everything)
		if err != nil {
			t.Fatal(err)
		}
		for q, n := range querier.calls {
			if n > 1 {
				t.Errorf("%s was sent %d times", q, n)
			}
			if class, _, err := classify.Classify(q.Language, q.Text); class != classify.Display {
				t.Errorf("class of %s = %s (error %v), want a display command", q, class, err)
			}
		}
		for _, d := range g.DataSets {
			if d.Structure == "" || d.Owner == "" {
				t.Errorf("a data set lacks its structure or owner: %+v", d)
			}
		}
		for _, m := range g.Members {
			if m.Name == "" {
				t.Error("a member without a name")
			}
		}
	})
}
