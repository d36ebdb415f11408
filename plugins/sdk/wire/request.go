package wire

import (
	"fmt"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// This file converts the request of a Plan or Check call, the results of actions (which a
// request carries from earlier rounds), and the diagnostics that Check returns.

// EncodeRequest encodes a request without its previous results, which can be large and
// are sent separately ([EncodeResults]). It fails if a setting has an unsupported type.
func EncodeRequest(r sdk.Request) (*Request, error) {
	config, err := encodeSettings(r.Config)
	if err != nil {
		return nil, fmt.Errorf("request for %s: %w", r.Target, err)
	}
	return &Request{
		Run:   r.Run,
		Task:  r.Task,
		Round: int64(r.Round),
		Target: &Target{
			Name: r.Target.Name, Platform: string(r.Target.Platform), Group: r.Target.Group,
			Members: r.Target.Members, Library: r.Target.Library, Zone: r.Target.Zone,
			Backup: r.Target.Backup,
		},
		Config:    config,
		Retention: encodeRetentionRule(r.Retention),
		Store:     r.Store,
	}, nil
}

// DecodeRequest is the inverse of [EncodeRequest]. It validates the configuration against
// s.
func DecodeRequest(s schema.Schema, r *Request) (sdk.Request, error) {
	config, err := decodeSettings(s, r.GetConfig())
	if err != nil {
		return sdk.Request{}, err
	}
	rule, err := decodeRetentionRule(r.GetRetention())
	if err != nil {
		return sdk.Request{}, err
	}
	round, err := decodeInt("round", r.GetRound())
	if err != nil {
		return sdk.Request{}, err
	}
	t := r.GetTarget()
	return sdk.Request{
		Run:   r.GetRun(),
		Task:  r.GetTask(),
		Round: round,
		Target: mq.Target{
			Name: t.GetName(), Platform: mq.Platform(t.GetPlatform()), Group: t.GetGroup(),
			Members: t.GetMembers(), Library: t.GetLibrary(), Zone: t.GetZone(),
			Backup: t.GetBackup(),
		},
		Config:    config,
		Retention: rule,
		Store:     r.GetStore(),
	}, nil
}

func encodeRetentionRule(rule recovery.RetentionRule) *RetentionRule {
	return &RetentionRule{
		Strategy:    RetentionRule_Strategy(rule.Strategy),
		Margin:      int64(rule.Margin),
		KeepNewest:  int64(rule.KeepNewest),
		MinAgeNanos: int64(rule.MinAge),
		Unsaved:     RetentionRule_Unsaved(rule.Unsaved),
		MaxDeletes:  int64(rule.MaxDeletes),
		MaxPercent:  int64(rule.MaxPercent),

		TrustErrorLog: rule.TrustErrorLog,
	}
}

func decodeRetentionRule(rule *RetentionRule) (out recovery.RetentionRule, err error) {
	out.Strategy = decodeEnum[recovery.Strategy](rule.GetStrategy())
	out.MinAge = time.Duration(rule.GetMinAgeNanos())
	out.Unsaved = decodeEnum[recovery.Unsaved](rule.GetUnsaved())
	out.TrustErrorLog = rule.GetTrustErrorLog()
	for _, count := range []struct {
		to   *int
		name string
		from int64
	}{
		{&out.Margin, "margin", rule.GetMargin()},
		{&out.KeepNewest, "keep_newest", rule.GetKeepNewest()},
		{&out.MaxDeletes, "max_deletes", rule.GetMaxDeletes()},
		{&out.MaxPercent, "max_percent", rule.GetMaxPercent()},
	} {
		if *count.to, err = decodeInt(count.name, count.from); err != nil {
			return recovery.RetentionRule{}, err
		}
	}
	return out, nil
}

// EncodeResult encodes the result of an action.
func EncodeResult(r sdk.Result) *Result {
	return &Result{Action: r.Action, State: string(r.State), PollAfterNanos: int64(r.PollAfter), Evidence: r.Evidence}
}

// DecodeResult is the inverse of [EncodeResult].
func DecodeResult(r *Result) sdk.Result {
	return sdk.Result{
		Action: r.GetAction(), State: sdk.State(r.GetState()),
		PollAfter: time.Duration(r.GetPollAfterNanos()), Evidence: r.GetEvidence(),
	}
}

// EncodeResults splits results into messages of about [PartSize] bytes.
func EncodeResults(results []sdk.Result) []*PreviousResults {
	var parts []*PreviousResults
	// size is the size of the last message. It starts as full, so that the first result
	// starts a new message.
	size := PartSize
	for _, r := range results {
		resultSize := rowSize + len(r.Action) + len(r.State) + len(r.Evidence)
		if size+resultSize > PartSize {
			parts = append(parts, &PreviousResults{})
			size = 0
		}
		last := parts[len(parts)-1]
		last.Results = append(last.Results, EncodeResult(r))
		size += resultSize
	}
	return parts
}

// EncodeDiagnostics encodes the result of Check.
func EncodeDiagnostics(diagnostics []sdk.Diagnostic) *CheckReply {
	reply := &CheckReply{}
	for _, diagnostic := range diagnostics {
		reply.Diagnostics = append(reply.Diagnostics, &Diagnostic{Path: diagnostic.Path, Text: diagnostic.Text})
	}
	return reply
}

// DecodeDiagnostics is the inverse of [EncodeDiagnostics].
func DecodeDiagnostics(reply *CheckReply) []sdk.Diagnostic {
	var diagnostics []sdk.Diagnostic
	for _, diagnostic := range reply.GetDiagnostics() {
		diagnostics = append(diagnostics, sdk.Diagnostic{Path: diagnostic.GetPath(), Text: diagnostic.GetText()})
	}
	return diagnostics
}
