package zostest

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/observe/zos"
)

// scaleUp adds renamed copies of the first structure and of the first member.
func scaleUp(g *zos.Group, members, structures int) {
	first := structureName(0)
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

func addMember(g *zos.Group, name string) {
	first := memberName(0)
	m := clone(g.Members[0], first, name)
	m.Number, m.BSDS.Number = zos.KnownNumber(int64(len(g.Members)+1)), len(g.Members)+1
	g.Members = append(g.Members, m)
	g.Log = appendCopies(g.Log, first, name, func(e zos.Event) string { return e.Member })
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
		viewer := name
		if d.Owner == name { // the copy already has the owner's connection
			viewer = first
		}
		d.Connections = append(d.Connections, zos.DataSetConnection{Member: viewer, OpenMode: "READONLY", Status: "OPEN", Available: "NORMAL", Expansion: "NORMAL"})
	}
}

// appendCopies appends a renamed copy of every element whose key is from.
func appendCopies[T any](list []T, from, to string, key func(T) string) []T {
	for _, element := range list {
		if key(element) == from {
			list = append(list, clone(element, from, to))
		}
	}
	return list
}

// clone returns a deep copy of value with from replaced by to in every string.
// Unexported fields are copied as they are.
func clone[T any](value T, from, to string) T {
	copyInPlace(reflect.ValueOf(&value).Elem(), from, to)
	return value
}

// copyInPlace replaces everything that v refers to with a copy, and replaces from with to
// in every string.
func copyInPlace(v reflect.Value, from, to string) {
	if !v.CanSet() || v.IsZero() {
		return
	}
	switch v.Kind() {
	case reflect.String:
		v.SetString(strings.ReplaceAll(v.String(), from, to))
	case reflect.Pointer:
		p := reflect.New(v.Type().Elem())
		p.Elem().Set(v.Elem())
		copyInPlace(p.Elem(), from, to)
		v.Set(p)
	case reflect.Slice:
		v.Set(reflect.AppendSlice(reflect.MakeSlice(v.Type(), 0, v.Len()), v))
		fallthrough
	case reflect.Array:
		for i := range v.Len() {
			copyInPlace(v.Index(i), from, to)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			copyInPlace(v.Field(i), from, to)
		}
	case reflect.Map:
		m := reflect.MakeMap(v.Type())
		for key, value := range v.Seq2() {
			element := reflect.New(value.Type()).Elem()
			element.Set(value)
			copyInPlace(element, from, to)
			m.SetMapIndex(key, element)
		}
		v.Set(m)
	default:
	}
}
