package plaintext_test

// Importing testrun gives rapid, the property testing library, a fixed random seed, so
// that the tests of this package generate the same inputs in every run.
import _ "github.com/mqhk/mqhk/internal/testutil/testrun"
