package policies

import (
	"fmt"
	"math/big"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// valueKind is the type of an argument's value.
type valueKind uint8

const (
	invalidValue valueKind = iota // a value whose error has already been reported
	stringValue                   // "..."
	numberValue                   // 7
	boolValue                     // true
	listValue                     // ["...", ...]
	secretValue                   // env("...") or file("...")
)

var valueKinds = [...]string{"nothing", "string", "number", "bool", "list", "secret"}

func (k valueKind) String() string { return valueKinds[k] }

// value is a literal and its position. Only the field that corresponds to kind is set.
type value struct {
	at     Position
	kind   valueKind
	text   string
	number int64
	flag   bool
	list   []value
	secret Secret
}

// native returns v as a string, int64, bool, []string or [Secret], or nil if it is invalid.
func (v value) native() any {
	return [...]any{stringValue: v.text, numberValue: v.number, boolValue: v.flag, listValue: v.strings(), secretValue: v.secret}[v.kind]
}

func (v value) strings() []string { return mapSlice(v.list, func(v value) string { return v.text }) }

// asSecret returns a secret, or a string that may contain one.
func (v value) asSecret() Secret {
	if v.kind == stringValue {
		return Secret{reveal: func() string { return v.text }}
	}
	return v.secret
}

// canonical returns v in policy syntax. A secret is shown as its env or file call, because
// an attacker could test guesses against a digest of its value.
func (v value) canonical() string {
	if v.kind == secretValue {
		return v.secret.From()
	}
	return FormatValue(0, v.native())
}

const interpolationHint = "interpolation is not supported: write the value, or $${ for ${ and %%{ for %{ itself"

// evaluator reads literals from the syntax tree. It never evaluates an HCL expression, so
// a file cannot trigger unbounded computation.
type evaluator struct {
	inputs        []Inputs          // each receives the secret files that are read
	addSecretFile func(name string) // receives those that are skipped too
	source        *source
	allowSecrets  bool   // env and file are allowed
	skipSecrets   bool   // env and file are not called, and give the zero Secret
	hint          string // expected syntax, shown for an unquoted word
	diags         *Diagnostics
}

// readValue reads one expression. On failure it reports an error and returns an
// invalidValue.
func (e evaluator) readValue(expr hclsyntax.Expression) value {
	at := e.source.pos(expr.Range())
	switch expr := expr.(type) {
	case *hclsyntax.LiteralValueExpr:
		return e.readLiteral(at, expr.Val)
	case *hclsyntax.TemplateExpr:
		return e.readString(at, expr)
	case *hclsyntax.TupleConsExpr:
		return e.readList(at, expr)
	case *hclsyntax.FunctionCallExpr:
		return e.readSecretCall(at, expr)
	case *hclsyntax.UnaryOpExpr:
		// A negative number is read so that the range check can reject it.
		if inner := e.readValue(expr.Val); inner.kind == numberValue && expr.Op == hclsyntax.OpNegate {
			return value{at: at, kind: numberValue, number: -inner.number}
		}
	case *hclsyntax.ScopeTraversalExpr, *hclsyntax.RelativeTraversalExpr:
		hint := e.hint
		if hint == "" {
			hint = fmt.Sprintf("write it in quotes: %q", e.source.text[at.from:at.to])
		}
		return e.reportInvalid(at, "not a plain value", "%s", hint)
	case *hclsyntax.ExprSyntaxError:
		return value{at: at} // already reported by the parser
	case *hclsyntax.ObjectConsExpr:
		return e.reportInvalid(at, "not a plain value", "a block is written without an equals sign")
	case *hclsyntax.TemplateWrapExpr, *hclsyntax.TemplateJoinExpr:
		return e.reportInvalid(at, "not a plain value", "%s", interpolationHint)
	}
	return e.reportInvalid(at, "not a plain value", "operators are not supported")
}

// reportInvalid reports an error and returns an invalidValue.
func (e evaluator) reportInvalid(at Position, summary, format string, args ...any) value {
	e.diags.add(at, summary, format, args...)
	return value{at: at}
}

func (e evaluator) readLiteral(at Position, v cty.Value) value {
	switch {
	case !v.IsKnown(): // the methods used below panic on an unknown value
	case v.IsNull():
		return e.reportInvalid(at, "null is not a value", "omit the argument to use its default")
	case v.Type() == cty.Bool:
		return value{at: at, kind: boolValue, flag: v.True()}
	case v.Type() == cty.String:
		return value{at: at, kind: stringValue, text: v.AsString()}
	case v.Type() == cty.Number:
		n, exact := v.AsBigFloat().Int64()
		if strings.Contains(at.text(), ".") { // in many countries, 1.000 is a thousand
			return e.reportInvalid(at, "not an integer", "write only digits, such as 1000, without a decimal point or a thousands separator")
		}
		if exact != big.Exact {
			return e.reportInvalid(at, "not an integer", "a number must be a 64-bit integer")
		}
		return value{at: at, kind: numberValue, number: n}
	}
	return e.reportInvalid(at, "not a plain value", "write a string, a number, true, false or a list")
}

// readString reads a quoted string or a heredoc. It joins the parts into which the parser
// splits a string at every escape sequence.
func (e evaluator) readString(at Position, expr *hclsyntax.TemplateExpr) value {
	joined := ""
	for _, part := range expr.Parts {
		literal, ok := part.(*hclsyntax.LiteralValueExpr)
		if !ok || !literal.Val.IsKnown() || literal.Val.IsNull() || literal.Val.Type() != cty.String {
			return e.reportInvalid(e.source.pos(part.Range()), "not a plain value", "%s", interpolationHint)
		}
		joined += literal.Val.AsString()
	}
	return value{at: at, kind: stringValue, text: joined}
}

func (e evaluator) readList(at Position, expr *hclsyntax.TupleConsExpr) value {
	v := value{at: at, kind: listValue}
	for _, element := range expr.Exprs {
		item := e.readValue(element)
		if item.kind != invalidValue && item.kind != stringValue {
			item = e.reportInvalid(item.at, "wrong type", "a list element must be a string, not a %s", item.kind)
		}
		if item.kind == invalidValue {
			v.kind = invalidValue
		}
		v.list = append(v.list, item)
	}
	return v
}

// readSecretCall reads env("NAME") or file("path").
func (e evaluator) readSecretCall(at Position, expr *hclsyntax.FunctionCallExpr) value {
	switch {
	case expr.Name != "env" && expr.Name != "file":
		return e.reportInvalid(e.source.pos(expr.NameRange), fmt.Sprintf("unknown function %q", expr.Name),
			"%s", suggest(expr.Name, secretFunctions))
	case !e.allowSecrets:
		return e.reportInvalid(at, "secret not allowed here",
			"%s supplies a secret, which is allowed only in the settings of a connection, store, plugin, ledger or notification", expr.Name)
	case len(expr.Args) != 1 || expr.ExpandFinal:
		return e.reportInvalid(at, expr.Name+" takes one string", "write %s(%q)", expr.Name, "NAME")
	}
	noSecrets := e
	noSecrets.allowSecrets = false
	argument := noSecrets.readValue(expr.Args[0])
	switch {
	case argument.kind == invalidValue:
		return argument
	case argument.kind != stringValue || argument.text == "":
		return e.reportInvalid(argument.at, expr.Name+" takes one string", "not a %s", argument.kind)
	}
	if expr.Name == "file" {
		e.addSecretFile(argument.text)
	}
	if e.skipSecrets {
		return value{at: at, kind: secretValue}
	}
	// Errors name the variable or file, never the value.
	secret, err := readEnv(argument.text)
	worldReadable := false
	if expr.Name == "file" {
		for _, inputs := range e.inputs {
			inputs.add(e.source.dir(), argument.text)
		}
		secret, worldReadable, err = readSecretFile(e.source.dir(), argument.text)
	}
	if err != nil {
		return e.reportInvalid(argument.at, "cannot read secret", "%v", err)
	}
	if worldReadable {
		e.diags.warn(argument.at, "secret file is world-readable", "restrict it with chmod o-r")
	}
	return value{at: at, kind: secretValue, secret: secret}
}
