package transcript

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// Anonymise returns a copy of t in which the names of hosts, users, queue managers,
// libraries, queues and other objects are replaced by pseudonyms of the same length and
// character classes.
//
// A name gets the same pseudonym everywhere in the transcript. Names of five or more
// characters are also replaced inside longer words. Network addresses are recognised by
// their form. Segment names, IBM-supplied names, numbers and times are kept, so the
// result yields the same plan apart from names. If MQ derives a library or directory name
// from a queue manager's name, such as QMORDERS from ORDERS, its pseudonym is derived
// from the queue manager's pseudonym in the same way. In free text, every word that is
// neither one of these names nor listed in [vocabulary] is masked: its letters become x
// and its digits 0.
//
// Pseudonyms depend only on the key, which must not be empty, and on the names. They
// cannot be reversed, except by guessing names when the key is known.
//
// A response that cannot be decoded might contain any name, so it causes an error that
// identifies its query.
//
// names lists further names to replace, such as the host and user of the connection, which
// messages may mention where they cannot be recognised.
func Anonymise(t *Transcript, key []byte, names ...string) (*Transcript, error) {
	out, _, err := anonymise(t, key, names...)
	return out, err
}

// anonymise is like Anonymise but also returns the names and their pseudonyms.
func anonymise(t *Transcript, key []byte, names ...string) (*Transcript, *pseudonymTable, error) {
	s, err := newAnonymiser(t, nil, key, names)
	if err != nil {
		return nil, nil, err
	}
	out, err := s.rewriteTranscript(t)
	return out, s.pseudonyms, err
}

// AnonymiseAll replaces each of the transcripts and texts by its anonymised form, with
// the same pseudonyms in all; see [Anonymise]. A text is treated like the output of an MQ
// command. A response or a line that cannot be decoded is left out.
func AnonymiseAll(transcripts []*Transcript, texts []*string, key []byte, names ...string) error {
	all := new(Transcript)
	for i, t := range transcripts {
		transcripts[i] = t.decodable()
		all.entries = append(all.entries, transcripts[i].entries...)
	}
	s, err := newAnonymiser(all, nil, key, names)
	if err != nil {
		return err
	}
	for i, t := range transcripts {
		transcripts[i], err = s.rewriteTranscript(t)
		if err != nil {
			return err
		}
	}
	// An error message may quote a keyword, which must not be replaced in the transcripts.
	s, err = newAnonymiser(all, texts, key, names)
	if err != nil {
		return err
	}
	for _, text := range texts {
		*text = s.rewriteText(*text)
	}
	return nil
}

// inlineSecret matches a password inside a message.
var inlineSecret = lazyregexp.New(`(?i)((?:password|passwd|pwd|secret|token)=)[^\s"]+`)

// undecodable replaces data in which names cannot be found. Its words are in [vocabulary].
const undecodable = "not available as text"

// decodable returns a copy of t with an error for each response that cannot be anonymised.
func (t *Transcript) decodable() *Transcript {
	out := &Transcript{entries: slices.Clone(t.entries)}
	s := &anonymiser{pseudonyms: newPseudonymTable(nil), collecting: true, tokenCache: map[tokenKey]string{}}
	for i, e := range out.entries {
		if b, ok := e.(*block); ok {
			if _, err := s.rewriteBlock(b); err != nil {
				out.entries[i] = &block{language: b.language, manager: b.manager, text: b.text, failed: true, body: []byte(undecodable + "\n")}
			}
		}
	}
	return out
}

// newAnonymiser makes the first pass, and returns an anonymiser for the second.
func newAnonymiser(t *Transcript, texts []*string, key []byte, names []string) (*anonymiser, error) {
	if len(key) == 0 {
		return nil, errors.New("anonymising transcript: no key")
	}
	s := &anonymiser{pseudonyms: newPseudonymTable(key), collecting: true, tokenCache: map[tokenKey]string{}}
	s.pseudonyms.initZOS(t)
	for _, name := range names {
		s.rewriteIfName(name)
	}
	if _, err := s.rewriteTranscript(t); err != nil {
		return nil, err
	}
	for _, text := range texts {
		s.rewriteText(*text)
	}
	if err := s.pseudonyms.assignAll(t); err != nil {
		return nil, fmt.Errorf("anonymising transcript: %w", err)
	}
	s.collecting = false
	clear(s.tokenCache)
	return s, nil
}

// namesInError captures the names in errors about a host key, a certificate, the owner of
// a file, or another queue manager.
var namesInError = lazyregexp.New(`SHA256:(\S+)|is valid for (.*), not|(?:owner|belongs? to) (\S+:\S+)|(?:manager|group) "?([A-Z][\w.]*)|about queue manager (".*")`)

// rewriteText rewrites text that is not part of a transcript.
func (s *anonymiser) rewriteText(text string) string {
	text = inlineSecret.ReplaceAllString(text, "${1}(removed)")
	lines := strings.Split(iniSecret.ReplaceAllString(text, "${1}(removed)"), "\n")
	for i, line := range lines {
		for _, match := range namesInError.FindAllStringSubmatch(line, -1) {
			alphanumericWord.ReplaceAllStringFunc(strings.Join(match[1:], ""), s.rewriteIfName) // collects them
		}
		switch {
		case checkText([]byte(line)) != nil:
			lines[i] = undecodable
		case strings.Contains(line, "uid="):
			lines[i] = s.rewriteIDLine(line)
		default:
			lines[i] = s.rewriteOutputLine(line)
		}
	}
	return strings.Join(lines, "\n")
}

// anonymiser rewrites a transcript in two passes over the same code: the first pass only
// collects names, and the second replaces them. A "known name" is a name that was
// collected in the first pass.
//
// To "rewrite" text is to replace the names in it by pseudonyms. Known names are always
// replaced. In free text, the [strictness] decides whether other words are masked, which
// means that their letters become x and their digits 0. Words in [vocabulary] and names
// that IBM supplies, such as AMQAJRN, are kept.
type anonymiser struct {
	pseudonyms *pseudonymTable
	// true during the first pass
	collecting bool
	tokenCache map[tokenKey]string // rewritten free-text tokens; logs are very repetitive
}

func (s *anonymiser) rewriteTranscript(t *Transcript) (*Transcript, error) {
	out := &Transcript{entries: make([]entry, 0, len(t.entries))}
	for _, e := range t.entries {
		switch e := e.(type) {
		case *clock:
			out.entries = append(out.entries, &clock{manager: s.rewriteName(e.manager), t: e.t})
		case *target:
			out.entries = append(out.entries, &target{name: s.rewriteName(e.name), platform: e.platform, group: e.group})
		case *zone:
			out.entries = append(out.entries, &zone{name: s.rewriteName(e.name), location: e.location})
		case *member:
			out.entries = append(out.entries, &member{manager: s.rewriteName(e.manager), group: s.rewriteName(e.group), active: e.active, backup: e.backup})
		case *block:
			b, err := s.rewriteBlock(e)
			if err != nil {
				return nil, fmt.Errorf("anonymising the response to %s: %w", e.query(), err)
			}
			out.entries = append(out.entries, b)
		}
	}
	return out, nil
}

// rewriteBlock rewrites a query and its response. The language of the query determines
// the format of the response.
func (s *anonymiser) rewriteBlock(b *block) (*block, error) {
	out := &block{language: b.language, manager: s.rewriteName(b.manager), text: s.rewriteQuery(b), failed: b.failed}
	s.pseudonyms.addWords(b)
	var err error
	switch {
	case b.neededConnection() != "":
		out.body = b.body
	case b.failed:
		out.body, err = s.rewriteLines(b.body, func(line string) string { return s.rewriteFreeText(line, strict) })
	case b.language == mq.SQL, b.language == mq.DB2, b.language.ServedByAgent():
		out.body, err = s.rewriteTable(b.body)
	case b.language == mq.UsrSpc:
		out.body, err = s.rewriteUserSpace(b.body)
	case b.language == mq.Heads: // dropped, because an FDC file can contain anything
	case b.language == mq.Space && strings.Contains(b.text, mq.SpaceSeparator):
		out.body, err = s.rewriteLines(b.body, s.rewriteDiskLine)
	case b.language == mq.DirID:
		out.body, err = s.rewriteLines(b.body, func(line string) string {
			_, path, _ := strings.Cut(line, " ")
			return "- " + s.rewritePath(path)
		})
	case b.language == mq.LogDir, b.language == mq.Zeroed:
		out.body, err = s.rewriteLines(b.body, s.rewriteDirectoryLine)
	case b.language == mq.CTL && classify.Fold(b.text) == "ID":
		out.body, err = s.rewriteLines(b.body, s.rewriteIDLine)
	case b.language == mq.IDCAMS:
		out.body, err = s.rewriteLines(b.body, s.rewriteListcatLine)
	case s.pseudonyms.zos:
		out.body, err = s.rewriteLines(b.body, s.rewriteZOSLine)
	default:
		out.body, err = s.rewriteLines(b.body, s.rewriteOutputLine)
	}
	return out, err
}

// rewriteLines rewrites a text body line by line.
func (s *anonymiser) rewriteLines(body []byte, rewrite func(string) string) ([]byte, error) {
	if err := checkText(body); err != nil {
		return nil, err
	}
	var out []byte
	for len(body) > 0 {
		end := slices.Index(body, '\n')
		if end < 0 {
			return append(out, rewrite(string(body))...), nil
		}
		out = append(append(out, rewrite(string(body[:end]))...), '\n')
		body = body[end+1:]
	}
	return out, nil
}

// checkText rejects a body that is not in an ASCII-compatible character set, because
// names in EBCDIC or compressed data would be missed.
func checkText(body []byte) error {
	if utf8.Valid(body) && !slices.Contains(body, 0) {
		return nil
	}
	nonASCII := 0
	for _, b := range body {
		if b < ' ' && b != '\t' && b != '\n' && b != '\r' && b != '\f' {
			return errors.New("not text, so names in it cannot be found")
		}
		if b >= 0x80 {
			nonASCII++
		}
	}
	// Some non-ASCII bytes, such as accented letters, are normal. More than one in eight
	// suggests another character set.
	if nonASCII*8 > len(body) {
		return errors.New("text in an unknown character set, so names in it cannot be found")
	}
	return nil
}
