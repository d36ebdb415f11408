// Package jsonlimit decodes JSON from an untrusted source.
//
// A limit on the size of the text is not enough: the two bytes "0," in an array make
// encoding/json allocate a whole element, which may have hundreds of bytes.
package jsonlimit

import (
	"bytes"
	"encoding/json"
	"fmt"
)

// Unmarshal is like [json.Unmarshal], but fails without decoding anything if the arrays in
// text together have more than maxElements elements.
func Unmarshal(text []byte, value any, maxElements int) error {
	mayHaveMore := bytes.Count(text, []byte(","))+bytes.Count(text, []byte("[")) > maxElements // much cheaper than decoding tokens
	if mayHaveMore && json.Valid(text) && hasMoreElements(text, maxElements) {
		return fmt.Errorf("its lists have more than %d entries", maxElements)
	}
	return json.Unmarshal(text, value) // it decodes nothing of an invalid text
}

// hasMoreElements counts the array elements in a valid text.
func hasMoreElements(text []byte, limit int) bool {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber() // a number that is too large must not end the count
	count := 0
	var open []json.Token
	for count <= limit {
		token, err := decoder.Token()
		if err != nil {
			return false
		}
		if token == json.Delim(']') || token == json.Delim('}') {
			open = open[:len(open)-1]
			continue
		}
		if len(open) > 0 && open[len(open)-1] == json.Delim('[') {
			count++
		}
		if token == json.Delim('[') || token == json.Delim('{') {
			open = append(open, token)
		}
	}
	return true
}
