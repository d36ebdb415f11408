package planfile

import _ "github.com/mqhk/mqhk/internal/testutil/testrun" // seeds rapid
