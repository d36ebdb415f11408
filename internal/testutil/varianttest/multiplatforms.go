package varianttest

import (
	"regexp"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim/variant"
)

var (
	linearSites  = []string{"manual", "archive"}
	archiveSite  = []string{"archive"}
	circularSite = []string{"circular"}
	deepSite     = []string{"deep-queue"}
	imageSites   = []string{"manual", "archive", "deep-queue"}
	nightlySites = []string{"manual", "archive", "circular"}
)

var multiplatforms = []Variant{
	{Name: variant.ImagesNeedFlag, Sites: imageSites,
		Doc: "Without `-l`, rcdmqimg takes no checkpoint, so MEDIALOG stays until the next one."},
	{Name: variant.ImagesAwaitCheckpoint, Sites: imageSites, Excludes: []variant.Name{variant.ImagesNeedFlag},
		Doc: "MEDIALOG stays until the next checkpoint, even with `-l`."},
	{Name: variant.ImagesOfAllInvalid, Sites: imageSites,
		Doc: "rcdmqimg rejects `-t all`."},
	{Name: variant.ImagesReportSkipped, Sites: linearSites,
		Doc: "rcdmqimg records the other objects, but fails for one that needs no image."},
	{Name: variant.ImagesStopAtSkipped, Sites: linearSites, Excludes: []variant.Name{variant.ImagesReportSkipped},
		Doc: "rcdmqimg stops at the first object that needs no image."},
	{Name: variant.ImagesByLogManagement, Sites: archiveSite,
		Doc: "With LogManagement=Automatic or Archive, MQ records images despite IMGSCHED(MANUAL)."},
	{Name: variant.LargeImageSucceeds, Sites: deepSite,
		Doc: "An image that is larger than the active log succeeds."},
	{Name: variant.LargeImageFails, Sites: deepSite, Excludes: []variant.Name{variant.LargeImageSucceeds}, Fault: finding.ImagesNotRecorded,
		Doc: "Such an image fails. MQ then needs the old log until the queue is drained or the active log is enlarged."},
	{Name: variant.EarlyRollback, Sites: deepSite,
		Doc: "MQ rolls back a unit of work that spans 80% of the primary and secondary files, not only when they are full."},
	{Name: variant.UnrecoverableHasLogName, Sites: linearSites,
		Doc:    "A queue with IMGRCOVQ(NO) shows the extent of its definition as MEDIALOG.",
		Layout: replace("QSTATUS", `(?s)(AMQ8450I[^:]*:[^:]*?)MEDIALOG\( *\)`, "${1}MEDIALOG(S0000000.LOG)")},

	{Name: variant.ExtentChanges, Sites: archiveSite, Fault: finding.SegmentDamaged,
		Doc: "MQ writes to a completed extent once more, when a restart no longer needs it."},
	{Name: variant.ExtentBeginsWithZeros, Sites: linearSites,
		Doc: "The first page of every extent is unused."},
	{Name: "extent-size-without-header", Sites: nightlySites,
		Doc:    "LOGEXTSZ leaves out the header, so it is not the size of the files.",
		Layout: replace("QMSTATUS", `LOGEXTSZ\(264\)`, "LOGEXTSZ(256)")},
	{Name: variant.CircularFromOtherNumber, Sites: circularSite,
		Doc: "The files of a circular log are not numbered from 0, as after migmqlog."},
	{Name: variant.ReuseUnderManual, Sites: []string{"manual"},
		Doc: "With LogManagement=Manual too, MQ prepares its next extents under R names, and REUSESZ counts them. mqhk then warns while a hold, a note or a recovery window keeps log."},
	{Name: variant.ArchlogOmitted, Sites: linearSites,
		Doc:    "ARCHLOG is omitted, not blank, when no extent waits.",
		Layout: replace("QMSTATUS", `ARCHLOG\( *\)`, "")},
	{Name: variant.ArchlogCurrent, Sites: archiveSite, Excludes: []variant.Name{variant.ArchlogOmitted},
		Doc: "ARCHLOG names the current extent when no other waits."},
	{Name: variant.ReleaseAtCheckpoint, Sites: archiveSite,
		Doc: "After SET LOG, an extent stays until the next checkpoint."},
	{Name: variant.SetLogOtherReply, Sites: archiveSite,
		Doc:    "SET LOG succeeds without a message.",
		Layout: replace("SET LOG", `AMQ8005I.*\n`, "")},

	{Name: "logpath-without-active", Sites: nightlySites,
		Doc:    "LOGPATH is the LogPath of qm.ini, without the directory `active`.",
		Layout: replace("QMSTATUS", `(LOGPATH\(.*)active/?\)`, "$1)")},
	{Name: "shared-disk-blank", Sites: nightlySites,
		Doc:    "The size and use of a shared file system are blank, not SHARED.",
		Layout: replace("QMSTATUS", `\(SHARED\)`, "( )")},
	{Name: "log-use-capped", Sites: circularSite,
		Doc:    "LOGINUSE and LOGUTIL of a full log stay at 100.",
		Layout: replace("QMSTATUS", `(LOGINUSE|LOGUTIL)\(\d{3,}\)`, "$1(100)")},
	{Name: variant.DamagedQueueListed, Sites: append([]string{"dumps"}, nightlySites...),
		Doc: "DISPLAY QLOCAL(*) with attributes shows a damaged queue as if it were intact."},
	{Name: variant.MissingExtentUnnamed, Sites: []string{"manual"},
		Doc: "A media recovery that lacks an extent fails with AMQ7017, not AMQ6767."},
	{Name: variant.UnitTimesInUTC, Sites: deepSite,
		Doc: "UOWLOGDA and UOWLOGTI are in UTC."},
	{Name: "passive-node-ended", Sites: circularSite,
		Doc:    "On a passive cluster node, dspmq shows that the queue manager has ended.",
		Layout: replace("^dspmq ", "Status not available", "Ended normally")},
	{Name: "passive-node-other-message", Sites: nightlySites,
		Doc:    "runmqsc does not fail with AMQ8146 there, or on a stopped queue manager.",
		Layout: replace("DISPLAY", `AMQ8146E.*`, "AMQ7047E: An unexpected error was encountered by a command.")},
	{Name: "failures-on-stderr", Sites: nightlySites,
		Doc: "runmqsc writes to standard error why it cannot connect.",
		Layout: func(reply *variant.Reply) {
			if reply.Language == mq.MQSC && reply.ExitCode == 20 {
				reply.Stderr += messageLine.FindString(reply.Body)
				reply.Body = messageLine.ReplaceAllString(reply.Body, "")
			}
		}},
	{Name: "translated", Sites: nightlySites,
		Doc: "runmqsc and dspmq ignore the locale and MQS_FORCE_NTLANGID.",
		Layout: func(reply *variant.Reply) {
			if reply.Language == mq.MQSC || strings.HasPrefix(reply.Request, "dspmq ") && !strings.Contains(reply.Request, " -n") {
				reply.Body = toJapanese.Replace(englishBanner.ReplaceAllString(reply.Body, "キュー・マネージャー $1 に対して MQSC を始動中です。"))
			}
		}},
	{Name: variant.TracesNumbered, Sites: nightlySites,
		Doc: "A trace file that reaches its limit gets a number, not the extension TRS."},
}

var (
	messageLine   = regexp.MustCompile(`(?m)^AMQ.*\n`)
	englishBanner = regexp.MustCompile(`Starting MQSC for queue manager (\S+)\.`)
	// Only the banner and the first count are from real output.
	toJapanese = strings.NewReplacer(
		"One MQSC command read.", "MQSC コマンドを 1 つ読み取りました。",
		"MQSC commands read.", "個の MQSC コマンドを読み取りました。",
		"No commands have a syntax error.", "構文エラーがあるコマンドはありません。",
		"All valid MQSC commands were processed.", "有効な MQSC コマンドはすべて処理されました。",
		"One valid MQSC command could not be processed.", "1 つの有効な MQSC コマンドを処理できませんでした。",
		"Display Queue Manager Status Details.", "キュー・マネージャー状況の詳細を表示します。",
		"Display Queue details.", "キューの内容を表示します。",
		"IBM MQ object damaged.", "IBM MQ オブジェクトが損傷しています。",
		"STATUS(Running)", "STATUS(実行中)",
		"STATUS(Ended normally)", "STATUS(正常終了しました)",
		"STATUS(Ended immediately)", "STATUS(即時終了しました)",
		"STATUS(Ended unexpectedly)", "STATUS(異常終了しました)",
		"STATUS(Status not available)", "STATUS(状況が使用不可です)",
	)
)
