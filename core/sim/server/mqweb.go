package server

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/sim"
)

// MQ completion and reason codes.
const (
	completionFailed    = 2    // MQCC_FAILED
	reasonUnknownName   = 2058 // MQRC_Q_MGR_NAME_ERROR
	reasonNotAvailable  = 2059 // MQRC_Q_MGR_NOT_AVAILABLE
	reasonCommandFailed = 3008 // MQRCCF_COMMAND_FAILED
)

// object is a JSON object.
type object = map[string]any

// restError is mqweb's error object (IBM topic "REST API error handling").
type restError struct {
	status         int
	Type           string `json:"type"`
	ID             string `json:"msgId"`
	Message        string `json:"message"`
	Explanation    string `json:"explanation"`
	Action         string `json:"action"`
	CompletionCode int    `json:"completionCode"`
	ReasonCode     int    `json:"reasonCode"`
}

func newError(status int, id, text, action string) *restError {
	return &restError{status: status, Type: "rest", ID: id, Message: id + ": " + text, Explanation: text, Action: action}
}

func (e *restError) Error() string { return e.Message }

func (e *restError) withReason(code int) *restError {
	e.CompletionCode = completionFailed
	e.ReasonCode = code
	return e
}

func badRequest(reason string) error {
	return newError(http.StatusBadRequest, "MQWB0107E", "Unable to parse the request data due to exception '"+reason+"'.", "Correct the request body.")
}

// handler implements a resource of mqweb. It returns the JSON body of the response, or
// nil for status 204.
type handler func(http.ResponseWriter, *http.Request) (any, error)

func (h handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := h(w, r)
	status := http.StatusOK
	if err != nil {
		failure := newError(http.StatusInternalServerError, "MQWB0000E", "An unexpected exception '"+err.Error()+"' occurred.",
			"Check the estate with mqhk sim status.")
		errors.As(err, &failure)
		status = failure.status
		body = object{"error": []*restError{failure}}
	}
	if body == nil {
		w.WriteHeader(http.StatusNoContent)
		return
	}
	w.Header().Set("Content-Type", "application/json; charset=utf-8")
	w.WriteHeader(status)
	encoder := json.NewEncoder(w)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", "  ")
	_ = encoder.Encode(body) // fails only if the client has disconnected
}

func readJSON(r *http.Request, into any) error {
	if !strings.HasPrefix(r.Header.Get("Content-Type"), "application/json") {
		return newError(http.StatusUnsupportedMediaType, "MQWB0107E", "The request data is not JSON.", "Set Content-Type to application/json.")
	}
	decoder := json.NewDecoder(r.Body)
	decoder.UseNumber()
	if err := decoder.Decode(into); err != nil {
		return badRequest(err.Error())
	}
	return nil
}

func findManager(e *sim.Estate, name string, mustRun bool) (sim.QueueManager, error) {
	all := e.QueueManagers()
	i := slices.IndexFunc(all, func(m sim.QueueManager) bool { return m.Name == name })
	switch {
	case i < 0:
		return sim.QueueManager{}, newError(http.StatusNotFound, "MQWB0009E", "Could not query the queue manager '"+name+"'.",
			"Specify the name of a queue manager, not of a queue-sharing group.").withReason(reasonUnknownName)
	case mustRun && !all[i].Running:
		text := fmt.Sprintf("An internal error occurred while communicating with the queue manager. The root MQ reason code was %d : MQRC_Q_MGR_NOT_AVAILABLE.", reasonNotAvailable)
		return all[i], newError(http.StatusServiceUnavailable, "MQWB0004E", text, "Start queue manager "+name+".").withReason(reasonNotAvailable)
	}
	return all[i], nil
}

// endedStates maps the states that dspmq shows to those of the resource /admin/qmgr.
var endedStates = map[string]string{
	"ENDED IMMEDIATELY": "endedImmediately", "ENDED PREEMPTIVELY": "endedPreemptively", "ENDED UNEXPECTEDLY": "endedUnexpectedly",
}

func (s *Server) listManagers(_ http.ResponseWriter, r *http.Request) (any, error) {
	list := []object{}
	err := s.withEstate(r.Context(), false, func(e *sim.Estate) error {
		managers := e.QueueManagers()
		if name := r.PathValue("name"); name != "" {
			m, err := findManager(e, name, false)
			if err != nil {
				return err
			}
			managers = []sim.QueueManager{m}
		}
		for _, m := range managers {
			state := "running"
			if !m.Running {
				state = cmp.Or(endedStates[strings.ToUpper(m.State)], "ended")
			}
			list = append(list, object{"name": m.Name, "state": state})
		}
		return nil
	})
	return object{"qmgr": list}, err
}
