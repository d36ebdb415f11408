// Package schedule parses cron schedules and starts tasks when they are due.
//
// A schedule is a five-field cron expression in a named time zone. Each time that it
// matches is an [Occurrence]. This package parses the expression itself, to reject input
// that the library github.com/robfig/cron accepts but misinterprets: a date that never
// occurs, a step larger than its field, or a time zone inside the expression. The library
// receives only validated numbers and is used only to match dates. Clock changes, such as
// those for daylight saving time, are handled here:
//
//   - A schedule with fixed hours runs once per scheduled time of day. A time that the
//     clock skips runs as soon as the clock has jumped, and a repeated time runs the
//     first time only.
//   - A schedule with * or */n hours runs on elapsed time: at every matching minute that
//     the clock shows, including both passes of a repeated hour.
//
// A wall-clock time is what a clock in some zone shows. It is stored as a time in UTC,
// because in the real zone it may not exist or may exist twice. For example, Berlin skips
// 02:30 when summer time begins (a gap), and shows it twice when summer time ends (the
// first and the second pass).
//
// [Loop] decides when a run is due. Its [Handler] performs the run. Jitter is the
// pseudo-random delay between an occurrence and its start.
package schedule
