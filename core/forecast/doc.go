// Package forecast predicts a time series, with prediction intervals.
//
// Several simple methods are backtested on the history: last value, median level, daily
// growth, daily cycle, daily cycle with growth, and recent trend. The method with the
// smallest errors is used, and the range of those errors becomes the interval (conformal
// prediction). The interval is wider when few backtests are possible.
//
// Forecasts are deterministic.
package forecast
