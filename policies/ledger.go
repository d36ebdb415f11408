package policies

import (
	"slices"
	"time"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/internal/spelling"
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
	if r.source.hasSyntaxError { // the parser may have skipped the URL
		return
	}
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

// LoadLedger returns the ledger block of a configuration that may have errors elsewhere, so
// that a hold still reaches the right ledger. It reads the configuration as [Load] does, and
// differs only in the errors that it returns: those in the block and, unless the block names
// a database, those that may be hiding one that does. The error is a [Diagnostics].
func LoadLedger(paths ...string) (Ledger, error) {
	r := readAll(Checks{}, paths)
	diags := r.ledgerErrors
	if !r.config.Ledger.IsShared() {
		diags = append(diags, r.ledgerDoubts...)
	}
	return r.config.Ledger, diags.err()
}

// noteLedgerErrors selects the diagnostics of one file that matter to [LoadLedger].
func (r *reader) noteLedgerErrors(s *source, body *hclsyntax.Body, diags Diagnostics) {
	if len(diags) == 0 || !mentionsLedger(s) {
		return
	}
	if body == nil || s.hasSyntaxError {
		r.ledgerDoubts = append(r.ledgerDoubts, diags...)
		return
	}
	if attribute, ok := body.Attributes["ledger"]; ok {
		r.ledgerDoubts = append(r.ledgerDoubts, diags.within(attribute.Range())...)
	}
	for _, raw := range body.Blocks {
		if raw.Type == "ledger" {
			r.ledgerErrors = append(r.ledgerErrors, diags.within(raw.Range())...)
		} else if mayHideLedger(raw) {
			r.ledgerDoubts = append(r.ledgerDoubts, diags.within(raw.Range())...)
		}
	}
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
	similar := len(spelling.Nearest(raw.Type, []string{"ledger"})) > 0
	return similar || slices.ContainsFunc(raw.Body.Blocks, mayHideLedger)
}
