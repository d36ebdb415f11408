package dmpmqlog

import (
	"github.com/mqhk/mqhk/core/mq"
)

// header prints the log file header.
func (p *printer) header(log *Source, bounds logBounds) {
	p.text("LOG FILE HEADER\n***************\n\n")
	p.numberField("logactive  . . . : ", uint64(log.Primary))
	p.numberField("loginactive  . . : ", uint64(log.Secondary))
	p.numberField("logsize  . . . . : ", uint64(log.FilePages))
	p.lsnField("baselsn  . . . . : ", bounds.base)
	p.lsnField("nextlsn  . . . . : ", bounds.next)
	p.lsnField("headlsn  . . . . : ", log.Head)
	p.lsnField("tailsn . . . . . : ", bounds.next-1)
	if log.Circular {
		p.field("hflag1 . . . . . : ", "0\n  -> CIRCULAR")
	} else {
		p.field("hflag1 . . . . . : ", "1\n  -> LOG RETAIN")
	}
	_, number, err := mq.ParseExtent(bounds.head)
	if err == nil {
		p.numberField("HeadExtentID . . : ", uint64(number))
	}
	p.text("\n")
}
