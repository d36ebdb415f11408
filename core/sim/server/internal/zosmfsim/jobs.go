package zosmfsim

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/sim/jes"
	"github.com/mqhk/mqhk/core/sim/server/internal/requestlog"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

const (
	jobsPath = "/zosmf/restjobs/jobs"
	// maxJobs is the number of finished jobs that are kept.
	maxJobs = 1000
)

var (
	jobStatement = lazyregexp.New(`^//([A-Z@#$][A-Z0-9@#$]{0,7}) +JOB\b`)
	// jobPath captures a correlator or NAME/ID, then "/files", then the ID of a spool file.
	jobPath = lazyregexp.New(`^` + jobsPath + `/([^/]+:|[^/]+/[^/]+)(/files(?:/(\w+)/records)?)?$`)
)

// job is a job in the queue. Handler.mu guards the fields that change.
type job struct {
	jes.Submission
	messageClass string
	status       string // INPUT, ACTIVE or OUTPUT
	result       any    // a string once the job has ended
	held         bool   // it waits until it is canceled
	files        []jes.SpoolFile
}

func (j *job) correlator() string { return fmt.Sprintf("J00%sN1......E0000000.......:", j.ID[3:]) }

func (j *job) url(r *http.Request) string {
	return "https://" + r.Host + jobsPath + "/" + strings.Replace(j.correlator(), ":", "%3A", 1)
}

// document returns the fields that identify the job, added to fields.
func (j *job) document(fields object) object {
	fields["jobname"] = j.Name
	fields["jobid"] = j.ID
	fields["job-correlator"] = j.correlator()
	return fields
}

func (h *Handler) status(r *http.Request, j *job) object {
	phase := map[string]object{
		"INPUT":  {"phase": 130, "phase-name": "Job is queued for execution"},
		"ACTIVE": {"phase": 14, "phase-name": "Job is actively executing"},
		"OUTPUT": {"phase": 20, "phase-name": "Job is on the hard copy queue"},
	}[j.status]
	return j.document(object{
		"subsystem": "JES2", "type": "JOB", "owner": h.user, "class": j.Params["CLASS"], "status": j.status, "retcode": j.result,
		"phase": phase["phase"], "phase-name": phase["phase-name"], "url": j.url(r), "files-url": j.url(r) + "/files",
	})
}

// readJCL returns the JCL in a request. If it is not acceptable, readJCL sends the error.
func readJCL(w http.ResponseWriter, r *http.Request) (jcl string, ok bool) {
	body, err := io.ReadAll(r.Body)
	jcl = strings.ReplaceAll(string(body), "\r\n", "\n")
	longest := len(slices.MaxFunc(strings.Split(jcl, "\n"), func(a, b string) int { return len(a) - len(b) }))
	limit := numberOr(r.Header.Get("X-IBM-Intrdr-Lrecl"), 80)
	switch mode := cmp.Or(r.Header.Get("X-IBM-Intrdr-Mode"), "TEXT"); {
	case !strings.EqualFold(mode, "TEXT"):
		reject(w, 1, "Incorrect Internal Reader mode: %s. Only TEXT is simulated", mode)
	case err != nil || !strings.HasPrefix(r.Header.Get("Content-Type"), "text/plain"):
		reject(w, 3, "Request does not contain 'text/plain' content")
	case !strings.HasPrefix(jcl, "/"):
		reject(w, 17, "Submit input data does not start with a slash")
	case longest > limit:
		reject(w, 9, "Job submission error. Record length %d too long for JCL submission, maxlen=%d", longest, limit)
	case !jobStatement.MatchString(jcl):
		reject(w, 13, "Job input was not recognized by system as a job")
	default:
		return jcl, true
	}
	return "", false
}

func numberOr(text string, otherwise int) int {
	if n, err := strconv.Atoi(text); err == nil {
		return n
	}
	return otherwise
}

func (h *Handler) submit(w http.ResponseWriter, r *http.Request) {
	jcl, ok := readJCL(w, r)
	if !ok {
		return
	}
	j := &job{status: "INPUT"}
	parsed, err := jes.Parse(jcl, h.user)
	if err == nil && (len(parsed) > 1 || len(parsed[0].Steps) == 0) {
		err = errors.New("the input must be one job with at least one step")
	}
	j.JCL = jcl
	j.Err = err
	if err == nil {
		j.Job = parsed[0]
	} else {
		j.Job = jes.Job{Name: jobStatement.FindStringSubmatch(jcl)[1], Params: map[string]string{}}
	}
	j.Params["CLASS"] = cmp.Or(j.Params["CLASS"], "A")
	j.messageClass = cmp.Or(j.Params["MSGCLASS"], r.Header.Get("X-IBM-Intrdr-Class"), "A")
	j.held = j.Params["TYPRUN"] != ""
	commands, readOnly := j.Commands()

	h.mu.Lock()
	h.lastID = h.lastID%99999 + 1
	j.ID = fmt.Sprintf("JOB%05d", h.lastID)
	h.jobs = append(h.jobs, j)
	document := h.status(r, j)
	h.startNext() //nolint:contextcheck // a job outlives its request
	h.mu.Unlock()
	entry := requestlog.FromContext(r.Context())
	entry.Job = j.Name + "(" + j.ID + ")"
	entry.Commands = commands
	entry.Changes = !readOnly
	w.Header().Set("Location", j.url(r))
	reply(w, http.StatusCreated, document)
}

// startNext starts the oldest job that may run, unless one is active. h.mu must be held.
func (h *Handler) startNext() {
	i := slices.IndexFunc(h.jobs, func(j *job) bool { return j.status == "INPUT" && !j.held })
	if i < 0 || h.cancel != nil || h.closed {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	j := h.jobs[i]
	j.status = "ACTIVE"
	h.cancel = cancel
	h.running.Go(func() {
		defer cancel()
		result, files := j.Run(ctx, h.withEstate)
		h.mu.Lock()
		defer h.mu.Unlock()
		j.status = "OUTPUT"
		j.result = result
		j.files = files
		j.Steps = nil
		h.cancel = nil
		h.purgeOldest()
		h.startNext() //nolint:contextcheck // each job has its own context
	})
}

func (h *Handler) purgeOldest() {
	finished := 0
	for i, j := range slices.Backward(h.jobs) {
		if j.status != "OUTPUT" {
			continue
		}
		finished++
		if finished > maxJobs {
			h.jobs = slices.Delete(h.jobs, i, i+1)
		}
	}
}

func (h *Handler) listJobs(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	list := []object{}
	matches := func(parameter, value string) bool {
		ok, _ := path.Match(strings.ToUpper(cmp.Or(query.Get(parameter), "*")), value)
		return ok
	}
	h.mu.Lock()
	for _, j := range h.jobs {
		if matches("owner", h.user) && matches("prefix", j.Name) && matches("jobid", j.ID) && matches("status", j.status) &&
			len(list) < numberOr(query.Get("max-jobs"), maxJobs) {
			list = append(list, h.status(r, j))
		}
	}
	h.mu.Unlock()
	reply(w, http.StatusOK, list)
}

// serveJob handles the requests for one job.
func (h *Handler) serveJob(w http.ResponseWriter, r *http.Request) {
	parts := jobPath.FindStringSubmatch(r.URL.Path)
	if len(parts) == 0 || r.Method != http.MethodGet && (parts[2] != "" || r.Method != http.MethodPut && r.Method != http.MethodDelete) {
		reject(w, 7, "No match for method %s and pathInfo='%s'", r.Method, strings.TrimPrefix(r.URL.Path, jobsPath))
		return
	}
	var update struct{ Request string }
	if r.Method == http.MethodDelete {
		update.Request = "purge"
	} else if r.Method == http.MethodPut {
		if json.NewDecoder(r.Body).Decode(&update) != nil || update.Request != "cancel" {
			reject(w, 6, "Request does not contain a valid job update request")
			return
		}
	}
	switch j := h.updateJob(parts[1], update.Request); {
	case j == nil:
		if name, id, ok := strings.Cut(parts[1], "/"); ok {
			parts[1] = name + "(" + id + ")"
		}
		reject(w, 10, "No job found for reference: '%s'", parts[1])
	case update.Request != "":
		reply(w, http.StatusOK, j.document(object{
			"original-jobid": j.ID, "owner": h.user, "member": "JES2", "sysname": jes.SystemName, "status": 0, "message": "Request was successful.",
		}))
	case parts[3] != "":
		j.sendRecords(w, parts[3])
	case parts[2] != "":
		j.listFiles(w, r)
	default:
		reply(w, http.StatusOK, h.status(r, j))
	}
}

// updateJob applies a request to a job: "cancel", "purge" or none. It returns a copy of the job, or nil.
func (h *Handler) updateJob(reference, request string) *job {
	h.mu.Lock()
	defer h.mu.Unlock()
	i := slices.IndexFunc(h.jobs, func(j *job) bool { return reference == j.correlator() || reference == j.Name+"/"+j.ID })
	if i < 0 {
		return nil
	}
	j := h.jobs[i]
	switch {
	case request == "":
	case j.status == "ACTIVE":
		h.cancel()
	case j.status == "INPUT":
		j.status = "OUTPUT"
		j.result = "CANCELED"
		j.Steps = nil
		defer h.purgeOldest()
	}
	if request == "purge" {
		h.jobs = slices.Delete(h.jobs, i, i+1)
	}
	return new(*j)
}

// fileID returns the ID of a spool file. The three files of JES have 2 to 4.
func fileID(index int) int {
	if index < 3 {
		return index + 2
	}
	return index + 99
}

func (j *job) listFiles(w http.ResponseWriter, r *http.Request) {
	list := []object{}
	for i, f := range j.files {
		records := strings.Count(f.Text, "\n")
		list = append(list, j.document(object{
			"id": fileID(i), "ddname": f.DD, "stepname": f.Step, "procstep": nil, "subsystem": "JES2", "class": j.messageClass, "recfm": "VA", "lrecl": 137,
			"record-count": records, "byte-count": len(f.Text) - records, "records-url": fmt.Sprintf("%s/files/%d/records", j.url(r), fileID(i)),
		}))
	}
	reply(w, http.StatusOK, list)
}

// sendRecords sends a whole spool file.
func (j *job) sendRecords(w http.ResponseWriter, id string) {
	text := j.JCL
	found := id == "JCL"
	for i, f := range j.files {
		if id == strconv.Itoa(fileID(i)) {
			text = f.Text
			found = true
		}
	}
	if !found {
		reject(w, 12, "Job '%s(%s)' does not contain spool file id %s", j.Name, j.ID, id)
		return
	}
	w.Header().Set("Content-Type", "text/plain; charset=UTF-8")
	_, _ = io.WriteString(w, text) // fails only if the client has disconnected
}
