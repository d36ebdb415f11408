package server

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

const (
	typeText = "runCommand"
	typeJSON = "runCommandJSON"
)

var (
	keywordPattern = lazyregexp.New(`^[A-Z][A-Z0-9]*$`)
	// textOnlyDisplays have no JSON form.
	textOnlyDisplays = strings.Fields("ARCHIVE CHINIT GROUP LOG SECURITY SYSTEM THREAD TRACE USAGE")
	// flagKeywords have no value in MQSC, and the value "yes" in JSON.
	flagKeywords = strings.Fields("REPLACE PURGE FORCE")
	// textKeywords have values that keep their case and are never numbers.
	textKeywords = strings.Fields("DESCR LIKE DEADQ PROCESS APPLICID QMNAME QUEUE CHANNEL CONN EXTCONN APPLTAG")
)

// commandRequest is the body of a request to run a command, in either form.
//
// In the JSON form (IBM topic "POST - JSON formatted command"), a key is the MQSC keyword
// in lower case.
type commandRequest struct {
	Type, Command, Qualifier, Name string
	Parameters                     object
	ResponseParameters             []string
}

// text returns the command as MQSC text.
func (c commandRequest) text() (string, error) {
	if text, _ := c.Parameters["command"].(string); c.Type == typeText && text != "" {
		return text, nil
	}
	if c.Type != typeJSON {
		return "", badRequest("type must be runCommandJSON, or runCommand with parameters.command")
	}
	cmd := mqsc.Command{Verb: strings.ToUpper(c.Command), Params: []mqsc.Param{{Keyword: strings.ToUpper(c.Qualifier)}}}
	if !keywordPattern.MatchString(cmd.Verb) || cmd.Verb == "DISPLAY" && slices.Contains(textOnlyDisplays, cmd.Object()) {
		return "", badRequest(cmd.String() + " is not supported in JSON format")
	}
	if c.Name != "" {
		cmd.Params[0].Values = []string{c.Name}
	}
	for _, key := range slices.Sorted(maps.Keys(c.Parameters)) {
		cmd.Params = append(cmd.Params, toParam(strings.ToUpper(key), c.Parameters[key]))
	}
	for _, key := range c.ResponseParameters {
		cmd.Params = append(cmd.Params, mqsc.Param{Keyword: strings.ToUpper(key)})
	}
	for _, p := range cmd.Params {
		if !keywordPattern.MatchString(p.Keyword) {
			return "", newError(http.StatusBadRequest, "MQWB0120E", "The keyword '"+p.Keyword+"' is not valid.", "Correct the request body.")
		}
	}
	return cmd.String(), nil
}

func toParam(keyword string, value any) mqsc.Param {
	list, isList := value.([]any)
	if !isList {
		list = []any{value}
	}
	values := make([]string, len(list))
	for i, element := range list {
		values[i] = fmt.Sprint(element)
		if !slices.Contains(textKeywords, keyword) {
			values[i] = strings.ToUpper(values[i])
		}
	}
	switch {
	case slices.Contains(flagKeywords, keyword) && slices.Equal(values, []string{"YES"}):
		values = nil
	case keyword == "WHERE": // attribute, operator and value, as in MQSC text
		if filter, err := mqsc.ParseCommand(fmt.Sprintf("DISPLAY WHERE(%v)", value)); err == nil && len(filter.Params) == 1 {
			return filter.Params[0]
		}
	}
	return mqsc.Param{Keyword: keyword, Values: values}
}

// toJSONResponses replaces the text of a reply: each displayed object becomes an element
// with parameters. The messages of a failure, or of a reply without objects, are kept.
func toJSONResponses(responses []commandResponse) ([]commandResponse, error) {
	var objects, messages, failures []commandResponse
	for _, response := range responses {
		response.Message = response.Text
		response.Text = nil
		if response.CompletionCode != 0 {
			failures = append(failures, response)
			continue
		}
		messages = append(messages, response)
		parsed, err := mqsc.ParseResponse([]byte(strings.Join(response.Message, "\n")))
		if err != nil {
			return nil, err
		}
		for _, o := range parsed.Objects {
			objects = append(objects, commandResponse{Parameters: toParameters(o)})
		}
	}
	if objects == nil {
		objects = messages
	}
	return append(objects, failures...), nil
}

func toParameters(o mqsc.Object) object {
	parameters := object{}
	for _, a := range o.Attributes {
		var value any = a.Value
		if n, _ := strconv.Atoi(a.Value); strconv.Itoa(n) == a.Value && !slices.Contains(textKeywords, a.Name) {
			value = n
		}
		parameters[strings.ToLower(a.Name)] = value
	}
	return parameters
}
