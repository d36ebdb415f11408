package server

import (
	"crypto/rand"
	"crypto/subtle"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/server/internal/requestlog"
)

const (
	csrfHeader    = "ibm-mq-rest-csrf-token"
	tokenLifetime = 2 * time.Hour // the default of mqweb's ltpaExpiration, here in simulated time
)

// sessions holds the LTPA tokens of the clients that have logged in.
type sessions struct {
	cookieName string   // as in mqweb, it changes when the server restarts
	expiry     sync.Map // from token to time.Time
}

func newSessions() sessions {
	return sessions{cookieName: fmt.Sprintf("LtpaToken2_%d", time.Now().UnixNano())}
}

// setCookie sends a token to the client. An empty token deletes the cookie.
func (s *sessions) setCookie(w http.ResponseWriter, token string) {
	cookie := &http.Cookie{Name: s.cookieName, Value: token, Path: "/", Secure: true, HttpOnly: true, SameSite: http.SameSiteStrictMode}
	if token == "" {
		cookie.Expires = time.Unix(0, 0)
	}
	http.SetCookie(w, cookie)
}

// authenticate checks the request's password, token or client certificate, whichever
// comes first in that order, and records the user in the request log.
func (s *Server) authenticate(w http.ResponseWriter, r *http.Request) error {
	if user, password, ok := r.BasicAuth(); ok {
		return s.checkPassword(r, user, password)
	}
	entry := requestlog.FromContext(r.Context())
	if cookie, err := r.Cookie(s.sessions.cookieName); err == nil {
		now, err := sim.ReadTime(s.opts.Estate)
		if err != nil {
			return err
		}
		value, _ := s.sessions.expiry.Load(cookie.Value)
		if expiry, ok := value.(time.Time); !ok || !now.Before(expiry) {
			s.sessions.setCookie(w, "")
			return newError(http.StatusUnauthorized, "MQWB0112E", "The '"+cookie.Name+"' authentication token cookie failed verification.", "Log in again.")
		}
		entry.User = s.opts.User
		return nil
	}
	if len(r.TLS.VerifiedChains) > 0 {
		entry.User = r.TLS.PeerCertificates[0].Subject.CommonName
		return nil
	}
	return newError(http.StatusUnauthorized, "MQWB0104E", "The REST API request to '"+r.URL.Path+"' is not authenticated.",
		"Send a password, a token or a client certificate.")
}

func (s *Server) checkPassword(r *http.Request, user, password string) error {
	if user != s.opts.User || subtle.ConstantTimeCompare([]byte(password), []byte(s.opts.Password)) != 1 {
		return newError(http.StatusUnauthorized, "MQWB0105E", "HTTP basic authentication failed.", "Correct the user name or the password.")
	}
	requestlog.FromContext(r.Context()).User = user
	return nil
}

// protectMQWeb requires authentication and, except for GET, the CSRF header with any value.
func (s *Server) protectMQWeb(next handler) handler {
	return func(w http.ResponseWriter, r *http.Request) (any, error) {
		if err := s.authenticate(w, r); err != nil {
			return nil, err
		}
		if r.Method != http.MethodGet && r.Header.Values(csrfHeader) == nil {
			return nil, newError(http.StatusBadRequest, "MQWB0100E", "The CSRF header '"+csrfHeader+"' was omitted from the request.", "Add the header, with any value.")
		}
		return next(w, r)
	}
}

func (s *Server) protectZOSMF(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if s.authenticate(w, r) != nil {
			w.Header().Set("WWW-Authenticate", `Basic realm="defaultRealm"`)
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		next.ServeHTTP(w, r)
	})
}

func (s *Server) login(w http.ResponseWriter, r *http.Request) (any, error) {
	var credentials struct{ Username, Password string }
	if err := readJSON(r, &credentials); err != nil {
		return nil, err
	}
	if err := s.checkPassword(r, credentials.Username, credentials.Password); err != nil {
		return nil, err
	}
	now, err := sim.ReadTime(s.opts.Estate)
	if err != nil {
		return nil, err
	}
	token := rand.Text()
	s.sessions.expiry.Store(token, now.Add(tokenLifetime))
	s.sessions.setCookie(w, token)
	return nil, nil
}

func (s *Server) logout(w http.ResponseWriter, r *http.Request) (any, error) {
	if cookie, err := r.Cookie(s.sessions.cookieName); err == nil {
		s.sessions.expiry.Delete(cookie.Value)
	}
	s.sessions.setCookie(w, "")
	return nil, nil
}

func (*Server) currentUser(_ http.ResponseWriter, r *http.Request) (any, error) {
	return object{"user": []object{{"name": requestlog.FromContext(r.Context()).User, "role": []string{"MQWebAdmin"}}}}, nil
}
