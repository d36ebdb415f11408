package transcript

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"unicode/utf8"

	"github.com/mqhk/mqhk/internal/plaintext"
	"github.com/mqhk/mqhk/internal/textfile"
)

// maxSize limits the size of a transcript and of each attached file. The largest
// responses, which are error logs, have a few MiB.
const maxSize = 256 << 20

// Parse reads a transcript. The name is used in messages. The attach function returns the
// contents of a file in the transcript's directory, for headers that end with "= NAME".
// If attach is nil, such headers are errors.
//
// Invalid input yields a [SyntaxError] and never a partial transcript, because a plan
// from incomplete data could delete too much.
func Parse(name string, r io.Reader, attach func(name string) ([]byte, error)) (*Transcript, error) {
	text, err := readAll(r, sizeOf(r))
	if err != nil {
		return nil, fmt.Errorf("reading transcript %s: %w", name, err)
	}
	if len(text) > maxSize {
		return nil, fmt.Errorf("reading transcript %s: more than %d MiB", name, maxSize>>20)
	}
	p := parser{file: name, attach: attach}
	decoded := textfile.Decode(text)
	if i := bytes.LastIndex(text, []byte(headerPrefix)); i >= 0 && !bytes.HasSuffix(decoded, text[i:]) { // it would become part of the last body
		return nil, fmt.Errorf("reading transcript %s: a header in UTF-8 follows text in UTF-16; save both parts as UTF-8, and join them again", name)
	}
	if err := p.parseLines(decoded); err != nil {
		return nil, err
	}
	if err := p.checkDeclarations(); err != nil {
		return nil, err
	}
	return &Transcript{entries: p.entries, warnings: p.warnings()}, nil
}

// sizeOf returns the size of r if known, or 0.
func sizeOf(r io.Reader) int64 {
	switch r := r.(type) {
	case interface{ Stat() (fs.FileInfo, error) }:
		if info, err := r.Stat(); err == nil && info.Mode().IsRegular() {
			return info.Size()
		}
	case interface{ Len() int }:
		return int64(r.Len())
	}
	return 0
}

// readAll reads up to maxSize+1 bytes. It allocates the expected size up front:
// transcripts of large groups have many megabytes, and growing the buffer takes longer
// than reading them.
func readAll(r io.Reader, expectedSize int64) ([]byte, error) {
	text := make([]byte, min(expectedSize, maxSize)+1)
	for n := 0; ; {
		if n == len(text) {
			more, err := io.ReadAll(io.LimitReader(r, maxSize+1-int64(n)))
			return append(text, more...), err
		}
		count, err := r.Read(text[n:])
		n += count
		switch {
		case errors.Is(err, io.EOF): // a truncated stream returns io.ErrUnexpectedEOF instead
			return text[:n], nil
		case err != nil:
			return text[:n], err
		}
	}
}

// parser collects entries line by line. An entry starts with a header line and is either
// a directive or a block. A directive is a header alone; for example, it declares a queue
// manager. A block is a query, such as ">>> MQSC QM1: DISPLAY QMSTATUS", followed by its
// response (the body). See docs/reference/transcript.md.
type parser struct {
	file         string
	attach       func(name string) ([]byte, error)
	entries      []entry
	headerLines  []int // line number of each entry
	lineWarnings []lineWarning

	current          *header // the block being read; nil before the first and after a directive
	seenBlock        bool    // after the first block, text outside a body is an error
	body             []byte  // body of the current block; reuses the memory of input that was already parsed
	endedWithNewline bool    // the last line read ended with a newline
}

func (p *parser) parseLines(text []byte) error {
	isValid := utf8.Valid(text) // much faster than line by line
	for line := 1; len(text) > 0; line++ {
		var raw []byte
		raw, text, p.endedWithNewline = bytes.Cut(text, []byte("\n"))
		raw = bytes.TrimSuffix(raw, []byte("\r"))
		if !isValid && !utf8.Valid(raw) {
			return p.errorAt(line, "not UTF-8: save the file as UTF-8, or encode this body as BASE64", nil)
		}
		if err := p.parseLine(line, raw); err != nil {
			return err
		}
	}
	const atEOF = true
	return p.finishBlock(atEOF)
}

func (p *parser) parseLine(line int, text []byte) error {
	if bytes.HasPrefix(text, []byte(headerPrefix)) {
		return p.parseHeaderLine(line, string(text[len(headerPrefix):]))
	}
	isInBody := p.current != nil && p.current.attachment == ""
	isEscaped := isInBody && bytes.HasPrefix(text, []byte(`\`))
	isComment := !isInBody && bytes.HasPrefix(text, []byte("#"))
	switch {
	case bytes.Contains(text, []byte("\r"+headerPrefix)):
		return p.errorAt(line, "a header follows a carriage return; save the file with LF or CRLF line endings", nil)
	case !isEscaped && !isComment && isStrayHeader(text):
		return p.errorAt(line, describeStrayHeader(text, isInBody), nil)
	case isInBody:
		return p.addBodyLine(line, text)
	case !p.seenBlock || len(bytes.TrimSpace(text)) == 0 || isComment:
		return nil // comment
	case p.current != nil:
		return p.errorAt(line, "unexpected text: the body is in the file "+p.current.attachment, nil)
	default:
		return p.errorAt(line, "unexpected text: a directive has no body", nil)
	}
}

func (p *parser) parseHeaderLine(line int, text string) error {
	const atEOF = false
	if err := p.finishBlock(atEOF); err != nil {
		return err
	}
	h, err := parseHeader(text)
	if err != nil {
		return p.errorAt(line, "header", err)
	}
	p.entries = append(p.entries, h.entry)
	p.headerLines = append(p.headerLines, line)
	if _, ok := h.entry.(*block); ok {
		p.current = &h
		p.seenBlock = true
	}
	return nil
}

// addBodyLine adds a line to the current block, removing the backslash that escapes a
// header prefix, a stray header or another backslash. Any other leading backslash is
// ambiguous and an error.
func (p *parser) addBodyLine(line int, text []byte) error {
	if p.body == nil {
		p.body = text[:0]
	}
	if len(text) > 0 && text[0] == '\\' {
		text = text[1:]
		if !bytes.HasPrefix(text, []byte(headerPrefix)) && !bytes.HasPrefix(text, []byte(`\`)) && !isStrayHeader(text) {
			return p.errorAt(line, `a body line that begins with \ must be escaped with another \`, nil)
		}
	}
	p.body = append(append(p.body, text...), '\n') // never writes past the line just read
	return nil
}

// finishBlock completes the current block.
func (p *parser) finishBlock(atEOF bool) error {
	h := p.current
	if h == nil {
		return nil
	}
	line := p.headerLines[len(p.headerLines)-1]
	body := slices.Clip(p.body)
	p.current = nil
	p.body = nil
	if h.attachment != "" {
		attached, err := p.readAttached(h.attachment)
		if err != nil {
			return p.errorAt(line, "body of "+h.entry.(*block).query().String(), err)
		}
		body = attached
	}
	if h.isBase64 {
		if atEOF && h.attachment == "" && !p.endedWithNewline {
			return p.errorAt(line, "the file ends inside this BASE64 body", nil)
		}
		decoded, err := decodeBase64(body)
		if err != nil {
			return p.errorAt(line, "BASE64 body", err)
		}
		body = decoded
	}
	h.entry.(*block).body = body
	return nil
}

func (p *parser) readAttached(name string) ([]byte, error) {
	if p.attach == nil {
		return nil, fmt.Errorf("file %s: attachments are not available for this transcript", name)
	}
	body, err := p.attach(name)
	if err != nil {
		return nil, fmt.Errorf("file %s: %w", name, err)
	}
	return textfile.Decode(body), nil
}

// checkDeclarations checks the directives: each queue manager or group is declared once,
// and time zones and group members refer to declared names. A declaration may follow its
// use. It also checks that no block of agent state, such as holds or notes, would be
// ignored (see [checkAgentBlocks]).
func (p *parser) checkDeclarations() error {
	names := map[string]bool{}
	groups := map[string]bool{}
	members := map[member]bool{}
	hasBackup := map[string]bool{} // by group
	// Each rule returns the problem with an entry, or "". A rule is applied to all
	// entries before the next rule starts, because it collects the names that the later
	// rules need.
	rules := []func(e entry) string{
		func(e entry) string {
			d, ok := e.(*target)
			if ok && names[d.name] {
				return d.name + " is declared twice"
			}
			if ok {
				names[d.name] = true
				groups[d.name] = d.group
			}
			return ""
		},
		func(e entry) string {
			m, ok := e.(*member)
			if !ok {
				return ""
			}
			key := member{manager: m.manager, group: m.group}
			switch {
			case !groups[m.group]:
				return fmt.Sprintf("%s is a member of %s, which no QSG line declares", m.manager, m.group)
			case members[key]:
				return fmt.Sprintf("%s is a member of %s twice", m.manager, m.group)
			case m.backup && hasBackup[m.group]:
				return fmt.Sprintf("%s has two backup members; mark only one MEMBER line with backup", m.group)
			}
			hasBackup[m.group] = hasBackup[m.group] || m.backup
			members[key] = true
			names[m.manager] = true
			return ""
		},
		func(e entry) string {
			if z, ok := e.(*zone); ok && !names[z.name] {
				return fmt.Sprintf("zone of %s, which no QMGR, QSG or MEMBER line declares", z.name)
			}
			return ""
		},
	}
	for _, rule := range rules {
		for i, e := range p.entries {
			if problem := rule(e); problem != "" {
				return p.errorAt(p.headerLines[i], problem, nil)
			}
		}
	}
	known := slices.Sorted(maps.Keys(names))
	if i, problem := checkAgentBlocks(p.entries, known); problem != "" {
		return p.errorAt(p.headerLines[i], problem, nil)
	}
	p.warnUndeclared(known)
	p.warnIgnoredGroupBlocks()
	return nil
}

func (p *parser) errorAt(line int, msg string, err error) error {
	return &SyntaxError{File: p.file, Line: line, Msg: msg, Err: err}
}

// Open reads a transcript file. Attached body files must be regular files in the same
// directory. Invalid input yields a [SyntaxError].
func Open(path string) (*Transcript, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("opening transcript: %w", err)
	}
	defer file.Close()
	dir, err := os.OpenRoot(filepath.Dir(path))
	if err != nil {
		return nil, fmt.Errorf("opening the directory of transcript %s: %w", path, err)
	}
	defer dir.Close()
	return Parse(path, file, func(name string) ([]byte, error) { return readAttachment(dir, name) })
}

// readAttachment reads a regular file in dir. It rejects symbolic links, so that only
// files shipped with the transcript are read.
func readAttachment(dir *os.Root, name string) ([]byte, error) {
	info, err := dir.Lstat(name)
	if err != nil {
		return nil, err
	}
	if info.Mode()&fs.ModeType != 0 {
		return nil, errors.New("not a regular file")
	}
	file, err := dir.Open(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	body, err := readAll(file, info.Size())
	if err != nil {
		return nil, err
	}
	if len(body) > maxSize {
		return nil, fmt.Errorf("more than %d MiB", maxSize>>20)
	}
	return body, nil
}

// SyntaxError reports invalid input at a 1-based Line of File. Msg and Err may contain
// raw text from the file; Error escapes control characters.
type SyntaxError struct {
	File string
	Line int
	Msg  string
	Err  error // the cause; may be nil
}

func (e *SyntaxError) Error() string {
	text := fmt.Sprintf("%s:%d: %s", e.File, e.Line, e.Msg)
	if e.Err != nil {
		text += ": " + e.Err.Error()
	}
	return plaintext.EscapeUTF8(text)
}

func (e *SyntaxError) Unwrap() error { return e.Err }
