package os400

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"github.com/mqhk/mqhk/internal/fsys"
)

// securityFileName is the file of user profiles (accounts) and private authorities (the
// permissions of individual users to an object; see authority.go). It is created on first
// use. Authorities to receivers are stored in system.json instead, because a receiver
// that the system creates inherits them from its predecessor.
const securityFileName = "security.json"

const securityFormat = 1

// Profile is a user profile.
type Profile struct {
	Name string
	// Group is the group profile, if any. Groups cannot be nested.
	Group string `json:",omitempty"`
	// Special lists the special authorities, sorted. See [SpecialAuthorities].
	Special []string `json:",omitempty"`
}

// SpecialAuthorities returns the special authorities that the simulator checks. A special
// authority is a system-wide privilege: access to all objects (*ALLOBJ), job control
// (*JOBCTL), saving the system (*SAVSYS) or security administration (*SECADM).
func SpecialAuthorities() []string {
	return []string{"*ALLOBJ", "*JOBCTL", "*SAVSYS", "*SECADM"}
}

// The built-in profiles. In the simulator QMQM is also the all-powerful administrator; on
// a real system it owns the MQ objects and has no special authority.
const (
	administrator = "QMQM"
	mqGroup       = "QMQMADM"
)

// Object identifies an object for authority checks. Type is the OBJTYPE without the
// asterisk: LIB, JRN, JRNRCV, MSGQ, USRSPC, FILE, CMD or USRPRF. Libraries, profiles and
// commands are in QSYS.
type Object struct {
	ID
	Type string
}

// String returns "LIBRARY/NAME *TYPE".
func (o Object) String() string { return o.ID.String() + " *" + o.Type }

// security is the content of security.json. A value is never modified once it is stored
// in System.security.
type security struct {
	Format   int
	Profiles map[string]Profile    // excludes the built-in profiles
	Granted  map[string]accessList // keyed by Object.String; excludes receivers
}

func (sec *security) clone() *security {
	return &security{securityFormat, maps.Clone(sec.Profiles), maps.Clone(sec.Granted)}
}

// check validates the file, which may have been edited by hand.
func (sec *security) check() error {
	if sec.Format != securityFormat {
		return fmt.Errorf("unsupported format %d, want %d", sec.Format, securityFormat)
	}
	for name, p := range sec.Profiles {
		if p.Name != name {
			return fmt.Errorf("profile %s has the mismatched name %s", name, p.Name)
		}
		if err := p.check(); err != nil {
			return err
		}
	}
	for object, list := range sec.Granted {
		if err := list.check(); err != nil {
			return fmt.Errorf("%s: %w", object, err)
		}
	}
	return nil
}

func (p Profile) check() error {
	if err := checkName(p.Name); err != nil {
		return fmt.Errorf("user profile: %w", err)
	}
	for _, authority := range p.Special {
		if !slices.Contains(SpecialAuthorities(), authority) {
			return fmt.Errorf("profile %s: unknown special authority %q", p.Name, authority)
		}
	}
	return nil
}

func emptySecurity() *security {
	return &security{Format: securityFormat, Profiles: map[string]Profile{}, Granted: map[string]accessList{}}
}

// readSecurity reads security.json. A missing file is treated as empty.
func readSecurity(d fsys.FS) (*security, error) {
	sec := emptySecurity()
	content, err := fsys.ReadAll(d, securityFileName)
	if errors.Is(err, fs.ErrNotExist) {
		return sec, nil
	}
	if err == nil {
		err = json.Unmarshal(content, sec)
	}
	if err == nil {
		err = sec.check()
	}
	if err != nil {
		return nil, fmt.Errorf("reading %s: %w", securityFileName, err)
	}
	// A JSON null sets a map to nil, and updates write to both maps.
	if sec.Profiles == nil {
		sec.Profiles = map[string]Profile{}
	}
	if sec.Granted == nil {
		sec.Granted = map[string]accessList{}
	}
	return sec, nil
}

// updateSecurity applies fn to a copy of the profiles and authorities and durably saves
// it.
func (s *System) updateSecurity(fn func(*security) error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := s.security.Load().clone()
	if err := fn(next); err != nil {
		return err
	}
	content, err := json.MarshalIndent(next, "", " ")
	if err != nil {
		return err
	}
	if err := fsys.Replace(s.privilegedDisk(), securityFileName, append(content, '\n')); err != nil {
		return err
	}
	s.security.Store(next)
	return nil
}

// Profile returns a user profile, or CPF2204 if it does not exist.
func (s *System) Profile(name string) (Profile, error) {
	switch name {
	case administrator:
		return Profile{Name: administrator, Group: mqGroup, Special: SpecialAuthorities()}, nil
	case mqGroup:
		return Profile{Name: mqGroup}, nil
	}
	if p, ok := s.security.Load().Profiles[name]; ok {
		return p, nil
	}
	return Profile{}, Escape("CPF2204", ID{Name: name})
}

// CreateProfile implements CRTUSRPRF. It fails with CPF2214 if the profile exists, and
// CPF2259 if its group does not exist or is itself a member of a group.
func (s *System) CreateProfile(p Profile) error {
	_, err := s.Profile(p.Name)
	if err == nil {
		return Escape("CPF2214", ID{Name: p.Name})
	}
	return s.putProfile(p)
}

// ChangeProfile implements CHGUSRPRF by replacing the profile with p. It fails with
// CPF2204 if the profile does not exist or is built in, and with CPF2259 like
// [System.CreateProfile].
func (s *System) ChangeProfile(p Profile) error {
	if _, ok := s.security.Load().Profiles[p.Name]; !ok {
		return Escape("CPF2204", ID{Name: p.Name})
	}
	return s.putProfile(p)
}

// putProfile validates p and saves it, replacing any profile of the same name.
func (s *System) putProfile(p Profile) error {
	if err := p.check(); err != nil {
		return err
	}
	if p.Group != "" {
		if group, err := s.Profile(p.Group); err != nil || group.Group != "" || p.Group == p.Name {
			return Escape("CPF2259", ID{Name: p.Group})
		}
	}
	p.Special = slices.Clone(p.Special)
	slices.Sort(p.Special)
	p.Special = slices.Compact(p.Special)
	err := s.updateSecurity(func(sec *security) error {
		sec.Profiles[p.Name] = p
		return nil
	})
	if err != nil {
		return fmt.Errorf("writing user profile %s: %w", p.Name, err)
	}
	return nil
}

// userAndGroup returns the name of the user and of its group, if it has one.
func (s *System) userAndGroup(user string) []string {
	names := []string{user}
	if p, err := s.Profile(user); err == nil && p.Group != "" {
		names = append(names, p.Group)
	}
	return names
}

// HasSpecialAuthority reports whether a user or its group has a special authority.
func (s *System) HasSpecialAuthority(user, authority string) bool {
	return slices.ContainsFunc(s.userAndGroup(user), func(name string) bool {
		p, err := s.Profile(name)
		return err == nil && slices.Contains(p.Special, authority)
	})
}

// InGroup reports whether user is the group or one of its members.
func (s *System) InGroup(user, group string) bool {
	return slices.Contains(s.userAndGroup(user), group)
}
