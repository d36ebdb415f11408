// Package recoverypoint contains the planning logic shared by the built-in plugins.
//
// A recovery point is the oldest log position that a recovery needs. There is one for a
// restart of the queue manager, and one for media recovery, which rebuilds a damaged
// object from its media image (a copy of the object in the log). Recording new images
// advances the media recovery point, so that older segments can be deleted.
//
// The package measures how far a recovery point lags and what holds it back, plans and
// confirms media images, and builds ordered archive and delete actions.
package recoverypoint
