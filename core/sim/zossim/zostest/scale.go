package zostest

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/observe/zos"
)

// scaleUp enlarges the queue-sharing group g to the given numbers of members (queue
// managers) and structures (which hold the shared queues). It adds renamed copies of the
// first structure and of the first member, which is much faster than simulating a large
// group.
func scaleUp(g *zos.Group, members, structures int) {
	first := structureName(0)
	// g already has the backup member and one system structure, whose names are not
	// numbered, so the numbered ones are one fewer than the total.
	for i := len(g.Structures) - 1; i < structures-1; i++ {
		name := structureName(i)
		g.Structures = appendCopies(g.Structures, first, name, func(s zos.Structure) string { return s.Name })
		g.DataSets = appendCopies(g.DataSets, first, name, func(d zos.DataSet) string { return d.Structure })
		g.Repository = appendCopies(g.Repository, first, name, func(r zos.BackupRow) string { return r.Structure })
		for j := range g.Members {
			m := &g.Members[j]
			m.Connections = appendCopies(m.Connections, first, name, func(c zos.StructureConnection) string { return c.Structure })
		}
	}
	for i := len(g.Members) - 1; i < members-1; i++ {
		addMember(g, memberName(i))
	}
	slices.SortFunc(g.Members, func(a, b zos.Member) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortFunc(g.Structures, func(a, b zos.Structure) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortFunc(g.DataSets, func(a, b zos.DataSet) int {
		return cmp.Or(cmp.Compare(a.Structure, b.Structure), cmp.Compare(a.Owner, b.Owner))
	})
}

// addMember adds a copy of the first member under a new name, with its console
// messages, connections and shared message data sets.
func addMember(g *zos.Group, name string) {
	first := memberName(0)
	m := renamedCopy(g.Members[0], first, name)
	m.Number = zos.KnownNumber(int64(len(g.Members) + 1))
	m.BSDS.Number = len(g.Members) + 1
	g.Members = append(g.Members, m)
	g.Events = appendCopies(g.Events, first, name, func(e zos.Event) string { return e.Member })
	member := func(c zos.StructureConnection) string { return c.Member }
	g.Admin.Connections = appendCopies(g.Admin.Connections, first, name, member)
	for i := range g.Structures {
		s := &g.Structures[i]
		s.Connections = appendCopies(s.Connections, first, name, member)
		s.Backup.Logs = append(s.Backup.Logs, name)
	}
	g.DataSets = appendCopies(g.DataSets, first, name, func(d zos.DataSet) string { return d.Owner })
	for i := range g.DataSets {
		d := &g.DataSets[i]
		connectedMember := name
		if d.Owner == name { // a copied data set already has its owner's connection, but lacks the first member's
			connectedMember = first
		}
		d.Connections = append(d.Connections, zos.DataSetConnection{
			Member:    connectedMember,
			OpenMode:  "READONLY",
			Status:    "OPEN",
			Available: "NORMAL",
			Expansion: "NORMAL",
		})
	}
}

// appendCopies appends a copy of every element whose key equals oldName. In the copy,
// oldName is replaced by newName.
func appendCopies[T any](list []T, oldName, newName string, key func(T) string) []T {
	for _, element := range list {
		if key(element) == oldName {
			list = append(list, renamedCopy(element, oldName, newName))
		}
	}
	return list
}

// deepCopy returns a deep copy of value. Unexported fields get only a shallow copy.
func deepCopy[T any](value T) T { return renamedCopy(value, "", "") }

// renamedCopy is like deepCopy, but replaces oldName with newName in every string.
func renamedCopy[T any](value T, oldName, newName string) T {
	copyInPlace(reflect.ValueOf(&value).Elem(), oldName, newName)
	return value
}

// copyInPlace replaces everything that v refers to with a copy, and replaces oldName with
// newName in every string.
func copyInPlace(v reflect.Value, oldName, newName string) {
	if !v.CanSet() || v.IsZero() {
		return
	}
	switch v.Kind() {
	case reflect.String:
		v.SetString(strings.ReplaceAll(v.String(), oldName, newName))
	case reflect.Pointer:
		p := reflect.New(v.Type().Elem())
		p.Elem().Set(v.Elem())
		copyInPlace(p.Elem(), oldName, newName)
		v.Set(p)
	case reflect.Slice:
		v.Set(reflect.AppendSlice(reflect.MakeSlice(v.Type(), 0, v.Len()), v))
		fallthrough
	case reflect.Array:
		for i := range v.Len() {
			copyInPlace(v.Index(i), oldName, newName)
		}
	case reflect.Struct:
		for _, field := range v.Fields() {
			copyInPlace(field, oldName, newName)
		}
	case reflect.Map:
		m := reflect.MakeMap(v.Type())
		for key, value := range v.Seq2() {
			element := reflect.New(value.Type()).Elem()
			element.Set(value)
			copyInPlace(element, oldName, newName)
			m.SetMapIndex(key, element)
		}
		v.Set(m)
	default:
	}
}
