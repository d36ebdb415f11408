package observe

import "slices"

// SharedStorage is what the watches have learned about the room for the shared messages of a
// queue-sharing group. One watch cannot ask everything, and a member may not answer, so each value is
// the latest that any watch has read.
type SharedStorage struct {
	Structures []StructureUse `json:"structures,omitempty"` // by name
	DataSets   []DataSetUse   `json:"data_sets,omitempty"`  // by structure and owner
	// Asked lists the queries about expansion, the most recent one last, so that they take turns.
	Asked []string `json:"asked,omitempty"`
}

// StructureUse is the used share of a coupling facility structure.
type StructureUse struct {
	Structure   string `json:"structure"`
	UsedPercent int64  `json:"used_percent"`       // of its space or of its entries, whichever is higher
	DSExpand    string `json:"dsexpand,omitempty"` // YES or NO; empty if unknown
}

// DataSetUse is the used share of a shared message data set, and whether it may expand.
type DataSetUse struct {
	Structure   string `json:"structure"`
	Owner       string `json:"owner"`
	UsedPercent int64  `json:"used_percent"`
	DSExpand    string `json:"dsexpand,omitempty"` // YES, NO or DEFAULT; empty if unknown
	ExpandSt    string `json:"expandst,omitempty"` // NORMAL, FAILED or MAXIMUM; empty if unknown
	// IsStillDue is set if the last two watches have both found it full enough for an expansion.
	IsStillDue bool `json:"is_still_due,omitempty"`
}

// Equal reports whether s and other have the same content.
func (s SharedStorage) Equal(other SharedStorage) bool {
	return slices.Equal(s.Structures, other.Structures) && slices.Equal(s.DataSets, other.DataSets) && slices.Equal(s.Asked, other.Asked)
}
