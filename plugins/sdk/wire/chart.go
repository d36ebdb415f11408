package wire

import (
	"fmt"

	"github.com/mqhk/mqhk/plugins/sdk"
)

// addChart adds a chart to the message that is being built. A large plan is sent as
// several messages, called parts (see plan_encode.go). A chart is never split between
// parts, whatever its size: it is reserved as a single row, with rowSize more bytes for
// each of its items.
func (e *planEncoder) addChart(chart *sdk.Chart) error {
	texts, items := chartStrings(chart)
	if err := e.reserveRow(items*rowSize, texts...); err != nil {
		return err
	}
	e.part.Charts = append(e.part.Charts, encodeChart(&e.table, chart))
	return nil
}

// chartStrings returns all strings of a chart and its number of items: values, limits,
// rows and spans.
func chartStrings(chart *sdk.Chart) (texts []string, items int) {
	texts = []string{string(chart.Kind), chart.Title, chart.Unit}
	for _, limit := range chart.Limits {
		texts = append(texts, limit.Name)
	}
	for _, row := range chart.Rows {
		texts = append(texts, row.Kind, row.Name, row.Text)
		for _, span := range row.Spans {
			texts = append(texts, string(span.State), span.Text)
		}
		items += len(row.Spans)
	}
	return texts, items + len(chart.Values) + len(chart.Limits) + len(chart.Rows)
}

// encodeChart converts a chart to its wire form. Each string is stored once in the string
// table t and replaced by a reference to it.
func encodeChart(t *tableWriter, in *sdk.Chart) *Chart {
	chart := &Chart{
		Kind: t.ref(string(in.Kind)), Title: t.ref(in.Title), Unit: t.ref(in.Unit),
		From: EncodeTime(in.From), To: EncodeTime(in.To),
	}
	for _, v := range in.Values {
		chart.Values = append(chart.Values, &ChartValue{At: EncodeTime(v.At), Value: v.Value, Forecast: v.Forecast, Low: v.Low, High: v.High})
	}
	for _, limit := range in.Limits {
		chart.Limits = append(chart.Limits, &ChartLimit{Name: t.ref(limit.Name), Value: limit.Value})
	}
	for _, r := range in.Rows {
		row := &ChartRow{Kind: t.ref(r.Kind), Name: t.ref(r.Name), Text: t.ref(r.Text)}
		for _, s := range r.Spans {
			row.Spans = append(row.Spans, &ChartSpan{From: EncodeTime(s.From), To: EncodeTime(s.To), State: t.ref(string(s.State)), Text: t.ref(s.Text)})
		}
		chart.Rows = append(chart.Rows, row)
	}
	return chart
}

// addCharts decodes the charts in one part of a plan. It rejects charts that exceed the
// limits in package plugins, and values that are NaN or infinite, which a JSON report
// cannot represent.
func (d *PlanDecoder) addCharts(t *tableReader, charts []*Chart) error {
	if len(d.plan.Charts)+len(charts) > sdk.MaxCharts {
		return fmt.Errorf("the plan has more than %d charts", sdk.MaxCharts)
	}
	for _, message := range charts {
		chart, err := decodeChart(t, message)
		if err == nil {
			err = sdk.ValidateCharts([]sdk.Chart{chart})
		}
		if err != nil {
			return err
		}
		d.plan.Charts = append(d.plan.Charts, chart)
	}
	return nil
}

// decodeChart is the inverse of encodeChart.
func decodeChart(t *tableReader, message *Chart) (chart sdk.Chart, err error) {
	chart = sdk.Chart{
		Kind: sdk.ChartKind(t.text(message.GetKind())), Title: t.text(message.GetTitle()), Unit: t.text(message.GetUnit()),
		From: DecodeTime(message.GetFrom()), To: DecodeTime(message.GetTo()),
	}
	for _, v := range message.GetValues() {
		chart.Values = append(chart.Values, sdk.ChartValue{
			At: DecodeTime(v.GetAt()), Value: v.GetValue(), Forecast: v.GetForecast(), Low: v.GetLow(), High: v.GetHigh(),
		})
	}
	for _, limit := range message.GetLimits() {
		chart.Limits = append(chart.Limits, sdk.ChartLimit{Name: t.text(limit.GetName()), Value: limit.GetValue()})
	}
	for _, r := range message.GetRows() {
		chart.Rows = append(chart.Rows, decodeChartRow(t, r))
	}
	return chart, nil
}

func decodeChartRow(t *tableReader, r *ChartRow) sdk.ChartRow {
	row := sdk.ChartRow{Kind: t.text(r.GetKind()), Name: t.text(r.GetName()), Text: t.text(r.GetText())}
	for _, s := range r.GetSpans() {
		row.Spans = append(row.Spans, sdk.ChartSpan{
			From: DecodeTime(s.GetFrom()), To: DecodeTime(s.GetTo()),
			State: sdk.SpanState(t.text(s.GetState())), Text: t.text(s.GetText()),
		})
	}
	return row
}
