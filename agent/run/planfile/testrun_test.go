package planfile

// Importing testrun fixes the seed of rapid, the library for property tests.
import _ "github.com/mqhk/mqhk/internal/testutil/testrun"
