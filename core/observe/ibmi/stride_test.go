package ibmi

import "github.com/mqhk/mqhk/internal/testutil/testrun"

// stride is the distance between the bytes of a response that tests corrupt.
var stride = testrun.Pick(7, 1)
