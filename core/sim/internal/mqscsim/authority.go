package mqscsim

import (
	"maps"
	"slices"
	"strings"
)

// Authority records are stored as attributes of the queue manager object, with names of
// the form AUTHREC|type|profile|GROUP or PRINCIPAL|entity.
const authorityPrefix = "AUTHREC|"

func authorityKey(objectType, profile, entityType, entity string) string {
	return authorityPrefix + strings.Join([]string{objectType, profile, entityType, entity}, "|")
}

// authorities returns the authorities of each record. The group mqm has one for every object.
func (m *Manager) authorities() map[string]string {
	records := map[string]string{
		authorityKey("QMGR", "self", "GROUP", "mqm"): "ALTUSR,CHG,CONNECT,CTRL,DLT,DSP,INQ,SET,SETALL,SETID,SYSTEM",
	}
	for _, o := range queueClass.objects(m) {
		records[authorityKey("QUEUE", o.Name, "GROUP", "mqm")] = "BROWSE,CHG,CLR,DLT,DSP,GET,INQ,PASSALL,PASSID,PUT,SET,SETALL,SETID"
	}
	for _, o := range processClass.objects(m) {
		records[authorityKey("PROCESS", o.Name, "GROUP", "mqm")] = "CHG,DLT,DSP,INQ,SET"
	}
	for _, o := range managerClass.objects(m) {
		maps.Copy(records, o.Attributes)
	}
	maps.DeleteFunc(records, func(key, _ string) bool { return !strings.HasPrefix(key, authorityPrefix) })
	return records
}

// setAuthority implements SET AUTHREC.
func (m *Manager) setAuthority(c *Call) error {
	objectType := c.Required("OBJTYPE")
	profile := "self"
	entityType := "GROUP"
	if c.Choice("OBJTYPE", "", "QMGR", "QUEUE", "PROCESS") != "QMGR" {
		profile = c.Required("PROFILE")
	}
	if c.Has("PRINCIPAL") {
		entityType = "PRINCIPAL"
	}
	key := authorityKey(objectType, profile, entityType, c.Required(entityType))
	if c.Err != nil {
		return c.Err
	}
	manager, err := managerClass.find(m, m.Name)
	if err != nil {
		return err
	}
	added, _ := c.Get("AUTHADD")
	removed, _ := c.Get("AUTHRMV")
	before := m.authorities()[key]
	held := append(slices.DeleteFunc(strings.Split(before, ","), func(a string) bool {
		return a == "" || a == "NONE" || slices.Contains(removed, a) || slices.Contains(removed, "ALL")
	}), added...)
	slices.Sort(held)
	after := strings.Join(slices.Compact(held), ",")
	if after == "" {
		after = "NONE"
	}
	if after != before {
		err = m.Engine.Alter(manager.Ref, managerClass.apply(manager.Attributes, map[string]string{key: after}))
	}
	return reply(c, "AMQ8862I: IBM MQ authority record set.", err)
}
