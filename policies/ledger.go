package policies

import (
	"slices"
	"time"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// Ledger is the ledger block. The zero value selects the SQLite ledger in the state
// directory.
type Ledger struct {
	URL       Secret        `hcl:"url"`       // of a PostgreSQL database
	Retention time.Duration `hcl:"retention"` // zero means the default
	At        Position      // Line is 0 if there is no ledger block
}

// IsShared reports whether the ledger is in PostgreSQL.
func (l Ledger) IsShared() bool { return l.URL.Reveal() != "" }

// readLedger reads the ledger block. There is at most one in a configuration.
func (r *reader) readLedger(b *block) {
	if first := r.config.Ledger.At; first.Line > 0 {
		r.diags.add(b.at, "duplicate ledger block", "the first is at %s", first)
		return
	}
	r.config.Ledger.At = b.at
	b.decode(&r.config.Ledger)
	if !b.has("retention") {
		r.require(b, "url")
	}
}

// checkHosts reports local connections without a host if the ledger is shared. Every agent
// would otherwise take its own machine for the target's.
func (r *reader) checkHosts() {
	if !r.config.Ledger.IsShared() {
		return
	}
	for _, t := range r.config.Targets {
		if c := t.Connection; c != nil && c.Kind == "local" && (c.Settings.Get("host") == nil || c.Settings.Get("host") == "") {
			r.diags.add(c.At, "missing host", `with a shared ledger, a local connection must name the machine that runs %s: host = "mq1"`, t.Name)
		}
	}
}

// ledgerWords matches the words of a ledger block, one of which may be misspelled.
var ledgerWords = lazyregexp.New(`(?i)ledger|\burl\b`)

// LoadLedger reads only the ledger block of a configuration, so that a hold reaches the
// right ledger in spite of errors elsewhere. It returns a [Diagnostics] error if the block
// is invalid, or if there is none but an error may be hiding it.
func LoadLedger(paths ...string) (Ledger, error) {
	var suspect, invalid Diagnostics
	r := newReader(Checks{})
	r.diags = &suspect
	files := r.listFiles(paths)
	r.diags = &invalid
	for _, name := range files {
		s, problem := readSource(name)
		if problem != nil {
			suspect = append(suspect, *problem)
			continue
		}
		if !ledgerWords.Match(s.text) {
			continue
		}
		body, diags := parse(s)
		if body == nil || s.hasSyntaxError {
			if mentionsLedger(s) {
				suspect = append(suspect, diags...)
			}
			continue
		}
		r.source = s
		if attribute, ok := body.Attributes["ledger"]; ok {
			suspect.add(s.pos(attribute.NameRange), "ledger is a block", "write ledger { ... } without =")
		}
		for _, raw := range body.Blocks {
			if raw.Type != "ledger" {
				if mayHideLedger(raw) {
					suspect.add(s.pos(raw.TypeRange), "misspelled or misplaced ledger block", "write ledger { ... } at the top level of a file")
				}
			} else if b := r.open(raw); b != nil {
				r.require(b)
				r.readLedger(b)
			}
		}
	}
	if !r.config.Ledger.IsShared() {
		invalid = append(invalid, suspect...)
	}
	return r.config.Ledger, invalid.err()
}

// mentionsLedger reports whether a file has a word of a ledger block outside its
// comments.
func mentionsLedger(s *source) bool {
	tokens, _ := hclsyntax.LexConfig(s.text, s.name, hcl.InitialPos) // the parser reports the same errors
	return slices.ContainsFunc(tokens, func(t hclsyntax.Token) bool {
		return t.Type != hclsyntax.TokenComment && ledgerWords.Match(t.Bytes)
	})
}

// mayHideLedger reports whether the type of a block, or of one inside it, resembles "ledger".
func mayHideLedger(raw *hclsyntax.Block) bool {
	_, similar := closestWord(raw.Type, []string{"ledger"})
	return similar || slices.ContainsFunc(raw.Body.Blocks, mayHideLedger)
}
