package zossim

import (
	"bytes"
	"encoding/binary"
	"encoding/gob"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"

	"github.com/mqhk/mqhk/internal/fsys"
)

var errChecksum = errors.New("checksum mismatch")

// writeGob replaces a file with the gob encoding of value, followed by its CRC-32.
func writeGob(d fsys.FS, name string, value any) error {
	var b bytes.Buffer
	if err := gob.NewEncoder(&b).Encode(value); err != nil {
		return fmt.Errorf("encoding %s: %w", name, err)
	}
	return fsys.Replace(d, name, binary.LittleEndian.AppendUint32(b.Bytes(), crc32.ChecksumIEEE(b.Bytes())))
}

func readGob(d fsys.FS, name string, value any) error {
	content, err := fsys.ReadAll(d, name)
	if err != nil {
		return err
	}
	n := len(content) - crc32.Size
	if n < 0 || crc32.ChecksumIEEE(content[:n]) != binary.LittleEndian.Uint32(content[n:]) {
		return fmt.Errorf("%s: %w", name, errChecksum)
	}
	return gob.NewDecoder(bytes.NewReader(content[:n])).Decode(value)
}

func writeJSON(d fsys.FS, name string, value any) error {
	content, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return fsys.Replace(d, name, content)
}

func readJSON(d fsys.FS, name string, value any) error {
	content, err := fsys.ReadAll(d, name)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(content, value); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

func removeIfExists(d fsys.FS, name string) error {
	if err := d.Remove(name); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
