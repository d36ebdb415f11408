package selftest

import (
	"archive/zip"
	"bytes"
	"crypto/rand"
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/core/transcript"
)

// bundle collects files. Their contents are anonymised, but not their names.
type bundle struct {
	transcriptFiles []string
	transcripts     []*transcript.Transcript
	textFiles       []string
	texts           []*string
	names           []string
}

func (b *bundle) addTranscript(file string, t *transcript.Transcript) {
	b.transcriptFiles = append(b.transcriptFiles, file)
	b.transcripts = append(b.transcripts, t)
}

// addText adds a file of free text, such as a log of commands and replies. A line that
// starts with # or ; counts as a comment in an ini file, and is masked unless dmpmqcfg
// wrote it.
func (b *bundle) addText(file, text string) {
	b.textFiles = append(b.textFiles, file)
	b.texts = append(b.texts, &text)
}

// hide adds names that cannot be recognised in a sentence, such as those of a remote host,
// its user or a container. This host and its user are always hidden.
func (b *bundle) hide(names ...string) { b.names = append(b.names, names...) }

// write anonymises the files and results, and creates the file r.Bundle.
func (b *bundle) write(r results) error {
	path := r.Bundle
	texts := slices.Clone(b.texts)
	r.Bundle = ""
	r.Checks = slices.Clone(r.Checks)
	for i := range r.Checks {
		texts = append(texts, &r.Checks[i].Name, &r.Checks[i].Detail)
	}
	if err := transcript.AnonymiseAll(b.transcripts, texts, []byte(rand.Text()), append(localNames(), b.names...)...); err != nil {
		return err
	}
	encoded, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}

	var data bytes.Buffer
	archive := zip.NewWriter(&data)
	err = addFile(archive, "results.json", bytes.NewReader(encoded))
	for i, name := range b.transcriptFiles {
		err = errors.Join(err, addFile(archive, name, b.transcripts[i]))
	}
	for i, name := range b.textFiles {
		err = errors.Join(err, addFile(archive, name, strings.NewReader(*b.texts[i])))
	}
	if err := errors.Join(err, archive.Close()); err != nil {
		return err
	}
	return cliutil.CreateFile(path, 0o600, &data)
}

func addFile(archive *zip.Writer, name string, content io.WriterTo) error {
	file, err := archive.CreateHeader(&zip.FileHeader{Name: name, Method: zip.Deflate, Modified: time.Now()})
	if err == nil {
		_, err = content.WriteTo(file)
	}
	return err
}

// localNames returns the names of this host and its user.
func localNames() (names []string) {
	if host, err := os.Hostname(); err == nil {
		short, _, _ := strings.Cut(host, ".")
		names = append(names, host, short)
	}
	if u, err := user.Current(); err == nil {
		names = append(names, strings.Split(u.Username, `\`)...) // DOMAIN\user on Windows
		names = append(names, strings.Fields(filepath.Base(u.HomeDir))...)
	}
	return names
}
