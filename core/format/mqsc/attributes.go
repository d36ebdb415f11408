package mqsc

// Sizes of an attributeStore's pieces: that of the first, and the most.
const (
	firstPiece = 16
	mostPiece  = 1024
)

// attributeStore keeps the attributes of many objects in few pieces of memory:
// answers have thousands of objects, with a handful of attributes each.
type attributeStore struct {
	piece []Attribute // those of the last object are at its end
}

// add appends to the attributes of the object that is being read.
func (s *attributeStore) add(object []Attribute, attribute Attribute) []Attribute {
	if len(s.piece) == cap(s.piece) {
		room := max(firstPiece, min(mostPiece, 2*cap(s.piece)), 2*len(object))
		s.piece = append(make([]Attribute, 0, room), object...)
	}
	s.piece = append(s.piece, attribute)
	end := len(s.piece)
	return s.piece[end-len(object)-1 : end : end]
}
