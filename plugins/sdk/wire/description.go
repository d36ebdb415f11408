package wire

import (
	"fmt"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// EncodeDescription encodes a plugin's description. It fails if a default in the schema
// has an unsupported type. The caller sets HasCheck, HasConfirm and HasPerform in the
// reply.
func EncodeDescription(d sdk.Description) (*DescribeReply, error) {
	schema, err := encodeSchema(d.Schema)
	if err != nil {
		return nil, fmt.Errorf("schema of plugin %s: %w", d.Name, err)
	}
	return &DescribeReply{
		Name:      d.Name,
		Version:   d.Version,
		Doc:       d.Doc,
		Platforms: convertStrings[string](d.Platforms),
		Languages: convertStrings[string](d.Languages),
		Actions:   convertStrings[string](d.Actions),
		Schema:    schema,
	}, nil
}

// DecodeDescription is the inverse of [EncodeDescription].
func DecodeDescription(d *DescribeReply) (sdk.Description, error) {
	schema, err := decodeSchema(d.GetSchema())
	if err != nil {
		return sdk.Description{}, fmt.Errorf("schema of plugin %s: %w", d.GetName(), err)
	}
	return sdk.Description{
		Name:      d.GetName(),
		Version:   d.GetVersion(),
		Doc:       d.GetDoc(),
		Platforms: convertStrings[mq.Platform](d.GetPlatforms()),
		Languages: convertStrings[mq.Language](d.GetLanguages()),
		Actions:   convertStrings[sdk.Kind](d.GetActions()),
		Schema:    schema,
	}, nil
}

// convertStrings converts between slices of string types. It returns nil for an empty
// slice.
func convertStrings[To, From ~string](list []From) []To {
	if len(list) == 0 {
		return nil
	}
	converted := make([]To, len(list))
	for i, s := range list {
		converted[i] = To(s)
	}
	return converted
}
