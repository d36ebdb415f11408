package sizing

// Overhead is the approximate log space that each operation uses, in bytes, from IBM's
// topic "Calculating the size of the log". A long message is logged in several parts,
// which IBM calls segments; they are unrelated to the log segments of other packages.
type Overhead struct {
	Put        int64 // per put, in addition to the message length
	PutSegment int64 // per segment, if the message is longer than MaxSegmentLength
	// longest part of a message in one log record
	MaxSegmentLength  int64
	Get               int64
	Commit            int64
	Backout           int64
	BackoutEach       int64 // per put or get backed out
	Image             int64 // per media image, in addition to the queue's content
	ImagePartOverhead int64 // per part of an image
	// bytes of content in one part of an image
	ImagePartLength int64
	Checkpoint      int64
	ActiveUnit      int64 // per active unit of work in a checkpoint
}

// OverheadOf returns the overheads of a release. Up to 8.0, long messages are split into
// segments of 15,700 bytes. The later value of 261,844 was not checked against IBM's
// documentation.
func OverheadOf(release string) Overhead {
	o := Overhead{
		Put: 750, PutSegment: 300, MaxSegmentLength: 15_700, Get: 260, Commit: 750, Backout: 1000, BackoutEach: 12,
		Image: 800, ImagePartOverhead: 300, ImagePartLength: 260_000, Checkpoint: 750, ActiveUnit: 200,
	}
	if majorVersion(release) >= 9 {
		o.MaxSegmentLength = 261_844
	}
	return o
}

// PutBytes returns the log space used by a persistent message of the given length.
func (o Overhead) PutBytes(length int64) int64 {
	bytes := o.Put + length
	if length > o.MaxSegmentLength {
		bytes += o.PutSegment * DivideUp(length, o.MaxSegmentLength)
	}
	return bytes
}

// ImageBytes returns the log space used by a media image of a queue of the given size.
func (o Overhead) ImageBytes(bytes int64) int64 {
	return o.Image + bytes + o.ImagePartOverhead*DivideUp(bytes, o.ImagePartLength)
}

// CheckpointBytes returns the log space used by a checkpoint with the given number of
// active units of work.
func (o Overhead) CheckpointBytes(units int64) int64 { return o.Checkpoint + o.ActiveUnit*units }
