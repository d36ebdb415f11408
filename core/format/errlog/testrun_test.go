package errlog

import _ "github.com/mqhk/mqhk/internal/testutil/testrun" // seeds rapid
