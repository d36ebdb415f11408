package observe

import (
	"fmt"
	"strconv"
	"strings"
)

// PoolSpace is the size and free space of a file system or auxiliary storage pool, in
// bytes.
type PoolSpace struct {
	Size, Free int64
	Unlimited  bool // if set, Size and Free are 0
}

// ParseSpace parses the response to a SPACE query, such as the two lines "size 1000" and
// "free 400". A number may be followed by the word "bytes". If both values are *NOMAX,
// there is no limit. Other lines are ignored. A duplicate line, or more free space than
// the size, is an error.
func ParseSpace(body []byte) (PoolSpace, error) {
	values := make(map[string]string)
	for line := range strings.Lines(string(body)) {
		words := strings.Fields(strings.ToLower(line))
		if len(words) < 2 || words[0] != "size" && words[0] != "free" {
			continue
		}
		if _, duplicate := values[words[0]]; duplicate {
			return PoolSpace{}, fmt.Errorf("duplicate %s line", words[0])
		}
		if len(words) > 2 && (len(words) > 3 || words[2] != "bytes") {
			return PoolSpace{}, fmt.Errorf("%q is not a number of bytes", strings.TrimSpace(line))
		}
		values[words[0]] = words[1]
	}
	if values["size"] == "*nomax" && values["free"] == "*nomax" {
		return PoolSpace{Unlimited: true}, nil
	}
	// 63 bits, so that the values fit in an int64.
	size, errSize := strconv.ParseUint(values["size"], 10, 63)
	free, errFree := strconv.ParseUint(values["free"], 10, 63)
	if errSize != nil || errFree != nil || free > size {
		return PoolSpace{}, fmt.Errorf("invalid size %q or free space %q", values["size"], values["free"])
	}
	return PoolSpace{Size: int64(size), Free: int64(free)}, nil
}
