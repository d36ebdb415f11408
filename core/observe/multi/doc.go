// Extent numbers wrap around after S9999999.LOG, so extents are ordered by their offset
// from the current extent: negative for older extents, positive for the empty ones that
// MQ has formatted in advance.
package multi
