package wire

import (
	"bytes"
	"encoding/json"
	"fmt"
	"time"

	goplugin "github.com/hashicorp/go-plugin"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

const (
	// Version increases only when an older program would misread the messages of a newer one.
	Version = 1
	// Service is the name of the gRPC service.
	Service = "mqhk.plugin.v1.Plugin"
	// Stream is the name of its only method.
	Stream = "Call"
	// MaxMessageSize limits a message, in bytes.
	MaxMessageSize = 512 << 20
)

// Handshake configures go-plugin. The cookie is not a secret. It only prevents a user from
// running a plugin directly, and a host from starting itself recursively.
var Handshake = goplugin.HandshakeConfig{
	ProtocolVersion:  Version,
	MagicCookieKey:   "MQHK_PLUGIN",
	MagicCookieValue: "b1e6d1a0-mqhk-housekeeping-plugin",
}

// Message is a message in either direction. The package comment shows which fields are set.
type Message struct {
	Method  string     `json:"method,omitzero"`
	Request Request    `json:"request,omitzero"`
	Action  sdk.Action `json:"action,omitzero"`
	// AcceptsRanges allows the plugin to send Ranges. Plugins send them only if it is set, so the host
	// must keep setting it.
	AcceptsRanges bool `json:"accepts_ranges,omitzero"`

	Progress *string   `json:"progress,omitzero"`
	Query    *mq.Query `json:"query,omitzero"`

	At   time.Time `json:"at,omitzero"`
	Body []byte    `json:"-"` // follows the JSON, because it may be large or binary

	Description Description      `json:"description,omitzero"`
	Diagnostics []sdk.Diagnostic `json:"diagnostics,omitzero"`
	Plan        *sdk.Plan        `json:"plan,omitzero"`
	Ranges      *Ranges          `json:"ranges,omitzero"`
	Result      *sdk.Result      `json:"result,omitzero"`
	Error       *Error           `json:"error,omitzero"`
}

// Description adds the optional methods that a plugin implements to its description.
type Description struct {
	sdk.Description
	Checks   bool `json:"checks,omitzero"`
	Confirms bool `json:"confirms,omitzero"`
}

// Request is a request whose settings are still JSON, because only the schema has their types.
type Request struct {
	sdk.Request
	Config map[string]json.RawMessage `json:"config"`
}

func encodeRequest(request sdk.Request) Request {
	config := map[string]json.RawMessage{}
	for name, value := range request.Config.Settings() {
		config[name], _ = json.Marshal(value) // cannot fail for the types of schema.Kind
	}
	return Request{request, config}
}

// Decode validates the settings against the plugin's schema.
func (r Request) Decode(s schema.Schema) (sdk.Request, error) {
	settings := map[string]any{}
	for name, data := range r.Config {
		field, ok := s.Field(name)
		if !ok {
			return sdk.Request{}, fmt.Errorf("unknown setting %q", name)
		}
		value, err := field.Decode(data)
		if err != nil {
			return sdk.Request{}, err
		}
		settings[name] = value
	}
	config, err := schema.New(s, settings)
	request := r.Request
	request.Config = config
	return request, err
}

// maxObjects limits the JSON objects of a message. An empty object is sent as two bytes,
// but takes much more memory.
const maxObjects = 4 << 20

// codec is the gRPC encoding of a [Message].
type codec struct{}

func init() { encoding.RegisterCodecV2(codec{}) }

func (codec) Name() string { return "mqhk" }

func (codec) Marshal(v any) (mem.BufferSlice, error) {
	line, err := json.Marshal(v)
	if m, ok := v.(*Message); ok && len(m.Body) > 0 {
		return mem.BufferSlice{mem.SliceBuffer(append(line, '\n')), mem.SliceBuffer(m.Body)}, err
	}
	return mem.BufferSlice{mem.SliceBuffer(line)}, err
}

func (codec) Unmarshal(data mem.BufferSlice, v any) error {
	line, body, _ := bytes.Cut(data.Materialize(), []byte("\n"))
	// gRPC would keep its copy of a large plan until it is decoded. Free that now, and
	// leave empty buffers for gRPC to free.
	for i, buffer := range data {
		buffer.Free()
		data[i] = mem.SliceBuffer(nil)
	}
	if bytes.Count(line, []byte("{")) > maxObjects {
		return fmt.Errorf("the message has more than %d objects", maxObjects)
	}
	if m, ok := v.(*Message); ok {
		m.Body = body
	}
	return json.Unmarshal(line, v)
}
