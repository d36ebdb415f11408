// Package objects describes the object types of a queue manager on Multiplatforms: their
// names in MQSC, rcdmqimg and messages, their attributes with display order and valid
// values, and the default objects that crtmqm creates.
//
// An object is stored with only its non-default attributes, so that it uses about as much
// log space as in a real queue manager. See [Class.Value] and [Class.WithoutDefaults].
package objects
