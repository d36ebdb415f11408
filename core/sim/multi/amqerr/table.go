package amqerr

import "slices"

// Catalog holds all messages, sorted by ID. Entries without a published source are marked
// "from memory" or "wording ours"; correct them when a source is found.
var Catalog = slices.Concat(logMessages, commandMessages)
