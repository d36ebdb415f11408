package observe

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/mq"
)

// ParseSpace parses the response to a SPACE query, such as the two lines "size 1000" and
// "free 400". A number may be followed by the word "bytes". If both values are *NOMAX,
// there is no limit, and the size is 0. Other lines are ignored. A duplicate line, or more free space than
// the size, is an error.
func ParseSpace(body []byte) (disk.Space, error) {
	values := make(map[string]string)
	for line := range strings.Lines(string(body)) {
		words := strings.Fields(strings.ToLower(line))
		if len(words) < 2 || words[0] != "size" && words[0] != "free" {
			continue
		}
		if _, duplicate := values[words[0]]; duplicate {
			return disk.Space{}, fmt.Errorf("duplicate %s line", words[0])
		}
		if len(words) > 2 && (len(words) > 3 || words[2] != "bytes") {
			return disk.Space{}, fmt.Errorf("%q is not a number of bytes", strings.TrimSpace(line))
		}
		values[words[0]] = words[1]
	}
	if values["size"] == "*nomax" && values["free"] == "*nomax" {
		return disk.Space{}, nil
	}
	return parseBytes(values["size"], values["free"])
}

func parseBytes(sizeText, freeText string) (disk.Space, error) {
	// 63 bits, so that the values fit in an int64.
	size, errSize := strconv.ParseUint(sizeText, 10, 63)
	free, errFree := strconv.ParseUint(freeText, 10, 63)
	if errSize != nil || errFree != nil || free > size {
		return disk.Space{}, fmt.Errorf("invalid size %q or free space %q", sizeText, freeText)
	}
	return disk.Space{Size: int64(size), Free: int64(free)}, nil
}

// FormatDisks returns the response to such a query: for each directory, the line
// "SIZE FREE FILESYSTEM | DIRECTORY" or "error REASON". If they are known, the lines
// "inodes TOTAL FREE" and "read-only" or "read-write" follow.
func FormatDisks(disks disk.List) []byte {
	var body []byte
	for _, d := range disks {
		if d.Error != "" {
			body = fmt.Appendf(body, "error %s\n", strings.Join(strings.Fields(d.Error), " "))
		} else {
			body = fmt.Appendf(body, "%d %d %s\n", d.Size, d.Free, d.FileSystem+mq.SpaceSeparator+d.Name)
		}
		if d.Inodes.Total > 0 {
			body = fmt.Appendf(body, inodesLine+"\n", d.Inodes.Total, d.Inodes.Free)
		}
		if d.Access != "" {
			body = fmt.Appendln(body, d.Access)
		}
	}
	return body
}

// ParseDisks reverses [FormatDisks]. It omits invalid lines.
func ParseDisks(body []byte) disk.List {
	var disks disk.List
	for line := range strings.Lines(string(body)) {
		line = fmt.Sprintf("%.500s", strings.TrimSpace(line))
		size, rest, _ := strings.Cut(line, " ")
		free, names, _ := strings.Cut(rest, " ")
		fileSystem, directory, _ := strings.Cut(names, mq.SpaceSeparator)
		if space, err := parseBytes(size, free); err == nil {
			disks = append(disks, disk.Disk{Name: directory, Space: space, FileSystem: fileSystem})
		} else if size == "error" && rest != "" {
			disks = append(disks, disk.Disk{Error: rest})
		} else if len(disks) > 0 {
			parseDiskDetail(line, &disks[len(disks)-1])
		}
	}
	return disks
}

const inodesLine = "inodes %d %d"

func parseDiskDetail(line string, d *disk.Disk) {
	var total, free uint64
	if _, err := fmt.Sscanf(line, inodesLine, &total, &free); err == nil {
		d.Inodes = disk.NewInodes(total, free)
	}
	if access := disk.Access(line); access == disk.ReadOnly || access == disk.ReadWrite {
		d.Access = access
	}
}

// OptionalDisk returns the result of a measurement that transcripts need not have.
func OptionalDisk(space disk.Space, err error) disk.Disk {
	switch {
	case errors.As(err, new(*mq.NoResponseError)):
		return disk.Disk{Error: disk.NotShown}
	case err != nil:
		return disk.Disk{Error: err.Error()}
	}
	return disk.Disk{Space: space}
}
