package web

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"

	toolkit "github.com/prometheus/exporter-toolkit/web"
	"go.yaml.in/yaml/v2"
	"golang.org/x/crypto/bcrypt"

	"github.com/mqhk/mqhk/internal/acl"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// security is the protection that a web configuration file provides.
type security struct {
	tls                bool
	clientCertificates bool              // required, and verified with a CA that the file names
	users              map[string]string // bcrypt hashes by user name
}

func (s security) authenticates() bool { return s.clientCertificates || len(s.users) > 0 }

// missing returns the settings that s lacks for a non-loopback address, or "".
func (s security) missing() string {
	var missing []string
	if !s.tls {
		missing = append(missing, "TLS")
	}
	if !s.authenticates() {
		missing = append(missing, "authentication (passwords or verified client certificates)")
	}
	return strings.Join(missing, " and ")
}

func readSecurity(file string) (security, error) {
	content, err := os.ReadFile(file)
	if err != nil {
		return security{}, err
	}
	var config toolkit.Config
	if err := yaml.UnmarshalStrict(content, &config); err != nil {
		if strings.Contains(err.Error(), fmt.Sprintf("into %T", config.Users)) {
			err = errors.New(`basic_auth_users: write each user as "NAME: HASH" on an indented line, with a space after the colon`)
		}
		return security{}, err
	}
	c := config.TLSConfig
	s := security{
		tls: c.IsEnabled(), users: map[string]string{},
		// Without a CA, every certificate from a public authority would be accepted.
		clientCertificates: c.ClientAuth == "RequireAndVerifyClientCert" && (c.ClientCAs != "" || c.ClientCAsText != ""),
	}
	for user, hash := range config.Users {
		s.users[user] = string(hash)
	}
	c.SetDirectory(filepath.Dir(file))
	for _, path := range []string{file, c.TLSKeyPath, c.TLSCertPath, c.ClientCAs} {
		if path == "" {
			continue
		}
		if err := acl.CheckWriters(path); err != nil {
			return security{}, err
		}
	}
	if len(s.users) > 0 || c.TLSKey != "" {
		if err := acl.CheckPrivate(file); err != nil {
			return s, err
		}
	}
	if c.TLSKeyPath != "" {
		return s, acl.CheckPrivate(c.TLSKeyPath)
	}
	return s, nil
}

// validateConfig is like readSecurity, but also checks the hashes and certificates.
func validateConfig(file string) (security, error) {
	s, err := readSecurity(file)
	if err != nil {
		return s, err
	}
	for user, hash := range s.users {
		if _, err := bcrypt.Cost([]byte(hash)); err != nil { // err can quote the password
			return s, fmt.Errorf("basic_auth_users: the password of %q is not a bcrypt hash", user)
		}
	}
	return s, toolkit.Validate(file)
}

// quotedValue matches the parts of an error that can be secret: a value that the YAML
// parser quotes, and a key that was given in place of a file name.
var quotedValue = lazyregexp.New("(?s)`.*`|-----BEGIN.*")

// sanitize returns a message about the web configuration as one line without secrets.
func sanitize(message string) string {
	return strings.Join(strings.Fields(quotedValue.ReplaceAllString(message, "(value hidden)")), " ")
}

// checkAccess adds two checks to those of exporter-toolkit: that authentication cannot be
// turned off while the agent runs and, without authentication, that the Host header is local.
func (s *Server) checkAccess(next http.Handler) http.Handler {
	var verified sync.Map
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if s.security.authenticates() {
			if err := s.authenticate(r, &verified); err != nil {
				s.log.Warn("request refused", "file", s.options.ConfigFile, "err", sanitize(err.Error()))
				http.Error(w, "The request could not be authenticated. See the agent's log.", http.StatusForbidden)
				return
			}
		} else if !s.isLocalHost(r.Host) {
			// A web site can point its own name at 127.0.0.1 (DNS rebinding), and so read
			// the dashboard through a browser on this host.
			http.Error(w, "Without authentication, the host name must be localhost or a loopback address.", http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// authenticate repeats the toolkit's check. The toolkit reads its file for each request,
// and accepts every request if it finds no users. That also happens for a moment while an
// editor rewrites the file, so it is not enough to check that the file has users now.
//
// verified caches the correct passwords, because bcrypt is slow by design.
func (s *Server) authenticate(r *http.Request, verified *sync.Map) error {
	current, err := readSecurity(s.options.ConfigFile)
	switch {
	case err != nil:
		return err
	case !current.authenticates():
		return errors.New("authentication was removed from the --web-config file; restore it, or restart the agent")
	case s.security.tls && r.TLS == nil:
		return errors.New("the connection does not use TLS")
	case current.clientCertificates && (r.TLS == nil || len(r.TLS.VerifiedChains) == 0):
		return errors.New("the connection has no verified client certificate")
	case len(current.users) == 0:
		return nil
	}
	user, password, _ := r.BasicAuth()
	hash := current.users[user]
	key := sha256.Sum256([]byte(hash + "\x00" + password))
	if _, ok := verified.Load(key); !ok && bcrypt.CompareHashAndPassword([]byte(hash), []byte(password)) != nil {
		return errors.New("wrong user name or password")
	}
	verified.Store(key, true)
	return nil
}

// isLocalHost reports whether a Host header names this host's loopback interface.
func (s *Server) isLocalHost(header string) bool {
	host := (&url.URL{Host: header}).Hostname()
	configured, _, _ := net.SplitHostPort(s.options.Address)
	return net.ParseIP(host).IsLoopback() || strings.EqualFold(host, "localhost") || strings.EqualFold(host, configured)
}
