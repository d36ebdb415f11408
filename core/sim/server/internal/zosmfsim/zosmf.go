// Package zosmfsim serves an estate through the REST interfaces of z/OSMF that mqhk uses: the
// jobs interface and the hardcopy log ("z/OSMF Programming Guide"). The estate's z/OS
// systems appear as one system. The caller authenticates requests and limits their size.
package zosmfsim

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"

	"github.com/mqhk/mqhk/core/sim/jes"
)

// Handler serves the paths under /zosmf/.
type Handler struct {
	withEstate jes.EstateFunc
	user       string
	mux        *http.ServeMux
	running    sync.WaitGroup

	mu     sync.Mutex
	jobs   []*job // in order of submission
	lastID int
	cancel context.CancelFunc // of the active job; nil if there is none
	closed bool
}

// object is a JSON object.
type object = map[string]any

// New returns a handler whose jobs belong to user.
func New(withEstate jes.EstateFunc, user string) *Handler {
	h := &Handler{withEstate: withEstate, user: strings.ToUpper(user), mux: http.NewServeMux()}
	h.mux.HandleFunc("GET /zosmf/info", info)
	h.mux.HandleFunc("GET /zosmf/restconsoles/v1/log", h.readLog)
	for _, root := range []string{jobsPath, jobsPath + "/{$}"} {
		h.mux.HandleFunc("GET "+root, h.listJobs)
		h.mux.HandleFunc("PUT "+root, h.submit)
	}
	h.mux.HandleFunc(jobsPath+"/", h.serveJob)
	return h
}

// ServeHTTP implements [http.Handler].
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Header.Values("X-CSRF-ZOSMF-HEADER") == nil { // the value may be empty
		reply(w, http.StatusForbidden, object{"errorID": "IZUG846W", "errorMsg": "IZUG846W: The request was rejected because it has no X-CSRF-ZOSMF-HEADER header."})
		return
	}
	h.mux.ServeHTTP(w, r)
}

// Close cancels the active job and waits until it has closed the estate. Waiting jobs do
// not run.
func (h *Handler) Close() {
	h.mu.Lock()
	h.closed = true
	if h.cancel != nil {
		h.cancel()
	}
	h.mu.Unlock()
	h.running.Wait()
}

func info(w http.ResponseWriter, r *http.Request) {
	host, port, _ := net.SplitHostPort(r.Host)
	reply(w, http.StatusOK, object{
		"api_version": "1", "zos_version": "04.28.00", "zosmf_version": "28", "zosmf_full_version": "28.0",
		"zosmf_hostname": host, "zosmf_port": port, "zosmf_saf_realm": "SAFRealm", "plugins": []object{},
	})
}

func reply(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json; charset=UTF-8")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // fails only if the client has disconnected
}

// reject sends an error of category 6, "service error", of the jobs interface.
func reject(w http.ResponseWriter, reason int, format string, args ...any) {
	reply(w, http.StatusBadRequest, object{"category": 6, "rc": 4, "reason": reason, "message": fmt.Sprintf(format, args...)})
}
