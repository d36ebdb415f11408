package multidriver

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// rejectionTime is how long a rejected password is not sent again. Otherwise the queries of
// one run would lock the account. It ends, because an LDAP outage causes the same message.
const rejectionTime = 30 * time.Minute

const (
	adviceWithoutLogin = `If CHCKLOCL is REQUIRED or REQDADM, set "mq_user" and "mq_password"; see docs/platforms/multiplatforms.md`
	adviceWithLogin    = `Check "mq_user", "mq_password" and that user's authority; see docs/platforms/multiplatforms.md`
)

var (
	notAuthorized = lazyregexp.New(`(?m)^[ \t]*AMQ8135`)
	// passwordPrompt includes an asterisk for each character, but not the 79 that begin a dump.
	passwordPrompt = lazyregexp.New(`\A((?:5724-.*\n)?\s*)Enter password:\s*(?:(?:\*{1,78}|\*{80,})\r?\n)?`)

	errPasswordEchoed = errors.New(`the command repeated the password, so its output was discarded; check that a wrapper in "bin" passes on -u, and that "prefix" allocates no terminal`)
)

// rejection is a queue manager's refusal of the password.
type rejection struct {
	at  time.Time
	err error
}

// runWithLogin runs runmqsc or dmpmqcfg, with the connection's login if it has one. A refused
// connection is a [*connect.ExitError] that names the settings.
func (s *session) runWithLogin(ctx context.Context, queueManager string, argv []string, input string) (connect.ExecResult, error) {
	login := s.host.Login
	if login.User == "" {
		result, err := s.runMQCommand(ctx, queueManager, argv, func() io.Reader { return strings.NewReader(input) })
		if err != nil {
			return result, err
		}
		return result, checkAuthorized(result, adviceWithoutLogin)
	}

	// Tasks that start together must not each try a wrong password. dmpmqcfg is left out, because
	// it takes minutes, and may be refused for an authority that nothing else needs.
	testsPassword := argv[0] == "runmqsc"
	if testsPassword {
		select {
		case s.cache.loginTurn <- struct{}{}:
			defer func() { <-s.cache.loginTurn }()
		case <-ctx.Done():
			return connect.ExecResult{}, connect.NotSent(ctx.Err())
		}
	}
	s.cache.mu.Lock()
	last := s.cache.rejections[queueManager]
	s.cache.mu.Unlock()
	if time.Since(last.at) < rejectionTime {
		return connect.ExecResult{}, last.err
	}

	argv = slices.Concat(argv[:1], []string{"-u", login.User}, argv[1:])
	result, err := s.runMQCommand(ctx, queueManager, argv, func() io.Reader {
		return connect.SecretInput{Reader: strings.NewReader(login.Password + "\n" + input)}
	})
	if err != nil {
		return connect.ExecResult{}, err
	}
	result.Stdout = removePrompt(result.Stdout)
	result.Stderr = removePrompt(result.Stderr)
	if hasEcho(result.Stdout, login.Password) || hasEcho(result.Stderr, login.Password) {
		return connect.ExecResult{}, errPasswordEchoed
	}
	err = checkAuthorized(result, adviceWithLogin)
	if err != nil && testsPassword {
		s.cache.mu.Lock()
		s.cache.rejections[queueManager] = rejection{time.Now(), err}
		s.cache.mu.Unlock()
	}
	return result, err
}

// checkAuthorized returns an error if the queue manager refused the connection, as opposed to
// one MQSC command. The error has no output, because a partial dump may hold passwords.
func checkAuthorized(result connect.ExecResult, advice string) error {
	if result.ExitCode == exitSuccess || result.ExitCode == exitCommandFailed {
		return nil
	}
	if !notAuthorized.Match(result.Stdout) && !notAuthorized.Match(result.Stderr) {
		return nil
	}
	return &connect.ExitError{Code: result.ExitCode, MessageID: "AMQ8135", Message: "AMQ8135E: Not authorized. " + advice}
}

// isLoginRefused reports whether err is from [checkAuthorized].
func isLoginRefused(err error) bool {
	exited, ok := errors.AsType[*connect.ExitError](err)
	return ok && !exited.Rejected && exited.MessageID == "AMQ8135"
}

// removePrompt changes output in place.
func removePrompt(output []byte) []byte {
	match := passwordPrompt.FindSubmatch(output)
	if match == nil {
		return output
	}
	return slices.Delete(output, len(match[1]), len(match[0]))
}

// hasEcho reports whether a line is the password, alone or as runmqsc's first command. Other
// occurrences must stay: the password may also be the name of a user or an object.
func hasEcho(output []byte, password string) bool {
	password = strings.TrimSpace(password)
	for line := range bytes.Lines(output) {
		if string(bytes.TrimPrefix(bytes.TrimSpace(line), []byte("1 : "))) == password {
			return true
		}
	}
	return false
}
