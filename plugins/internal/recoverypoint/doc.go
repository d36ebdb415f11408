// Package recoverypoint contains the planning logic shared by the built-in plugins. It
// measures how far a recovery point lags and what holds it back, plans and confirms the
// media images that advance it, and builds ordered archive and delete actions.
package recoverypoint
