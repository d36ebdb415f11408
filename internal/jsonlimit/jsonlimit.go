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
	if json.Valid(text) && countElements(text) > maxElements {
		return fmt.Errorf("its lists have more than %d entries", maxElements)
	}
	return json.Unmarshal(text, value) // it decodes nothing of an invalid text
}

// countElements returns the number of array elements in a valid text.
func countElements(text []byte) int {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber() // a number that is too large must not end the count
	count := 0
	var open []json.Token
	for {
		token, err := decoder.Token()
		if err != nil {
			return count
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
}
