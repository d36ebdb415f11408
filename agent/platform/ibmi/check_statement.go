package ibmi

import (
	"slices"

	"github.com/mqhk/mqhk/core/format/cl"
)

// authorityOrder lists the specific authorities in the order of GRTOBJAUT.
var authorityOrder = []string{
	"*OBJOPR", "*OBJMGT", "*OBJEXIST", "*OBJALTER", "*OBJREF", "*READ", "*ADD", "*UPD", "*DLT", "*EXECUTE",
}

// useAuthorities are the authorities that make up *USE.
var useAuthorities = []string{"*OBJOPR", "*READ", "*EXECUTE"}

// unionAuthorities returns the sorted union of lists, abbreviated to *USE if it is
// exactly that.
func unionAuthorities(lists ...[]string) []string {
	all := slices.Concat(lists...)
	if slices.Contains(all, "*USE") {
		all = append(all, useAuthorities...)
	}
	authorities := slices.DeleteFunc(slices.Clone(authorityOrder), func(authority string) bool { return !slices.Contains(all, authority) })
	if slices.Equal(authorities, useAuthorities) {
		return []string{"*USE"}
	}
	return authorities
}

// chkobjCommand returns the read-only command that tests authorities on o.
func chkobjCommand(o object, authorities []string) (string, error) {
	return o.command("CHKOBJ", nil, authorities)
}

// grantCommand returns the command that grants authorities on o to user.
func grantCommand(o object, user string, authorities []string) (string, error) {
	if err := cl.CheckName(user); err != nil {
		return "", err
	}
	return o.command("GRTOBJAUT", []cl.Param{param("USER", user)}, authorities)
}

// object identifies an IBM i object.
type object struct {
	library, name string // name may be generic, such as AMQA*
	kind          string // object type, such as *JRN
}

// command formats a CL command with the parameters OBJ, OBJTYPE, extra and AUT.
func (o object) command(commandName string, extra []cl.Param, authorities []string) (string, error) {
	prefix := o.name
	if n := len(prefix); n > 1 && prefix[n-1] == '*' {
		prefix = prefix[:n-1]
	}
	for _, name := range []string{o.library, prefix} {
		if err := cl.CheckName(name); err != nil {
			return "", err
		}
	}
	params := append([]cl.Param{param("OBJ", o.String()), param("OBJTYPE", o.kind)}, extra...)
	return cl.Command{Name: commandName, Params: append(params, param("AUT", authorities...))}.String(), nil
}

// String returns LIBRARY/NAME.
func (o object) String() string { return cl.Qualified{Library: o.library, Name: o.name}.String() }

func param(keyword string, texts ...string) cl.Param {
	values := make([]cl.Value, len(texts))
	for i, text := range texts {
		values[i] = cl.Value{Text: text}
	}
	return cl.Param{Keyword: keyword, Values: values}
}
