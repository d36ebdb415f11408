package qesd

import (
	"strings"
	"testing"
	"time"
)

// sample has the headings, order and quoting of mqsmfcsv, without most unused columns.
const sample = `Date,Time,LPAR,QMgr,QSG,MQ_Version,Interval_Start (DATE),Structure,Buffer_Size,Buffer_Total,Buffer_Get_Count,Buffer_No_Get,Read_Saved,` +
	`Waited_For_Pool,Waited_For_Buffer,Pool_Wait_Time(S),Pool_Wait_Time(US),Buffer_Max_Used,Pool_Max_Waiters,Buffer_Max_Waiters,` +
	`Write_Requests,Write_Total_Pages,Write_IO_Time(S),Write_IO_Time(US),Write_IO_Wait(S),Write_IO_Wait(US),` +
	`Read_Requests,Read_Total_Pages,Read_IO_Time(S),Read_IO_Time(US),Read_IO_Wait(S),Read_IO_Wait(US),` +
	`Other_Read_Requests,Other_Read_Total_Pages,Other_Read_IO_Time(S),Other_Read_IO_Time(US),Other_Read_IO_Wait(S),Other_Read_IO_Wait(US),Encrypted,` + "\r\n" +
	`"2026/01/05","18:30:00,540000","SYSA","QM1 ",="    ",="940","2026/01/05","APP1        ",262144,100,900,7,50,` +
	`6,5,0, 9 ,99,4,3,400,8000,2, 500 ,0, 70 ,30,600,0, 9000 ,0, 1 ,20,300,1, 0 ,3, 2 ,"No",` + "\r\n"

func TestReadAndFormat(t *testing.T) {
	const us = time.Microsecond
	want := Record{
		Date: "2026-01-05", Time: "18:30:00", QueueManager: "QM1", Structure: "APP1",
		Writes: IO{400, 8000, 2000500 * us, 70 * us}, Reads: IO{30, 600, 9000 * us, us}, OtherReads: IO{20, 300, time.Second, 3000002 * us},
		Buffers: 100, BufferSize: 256 << 10, MaxUsed: 99, BufferRequests: 900, ReadsSaved: 50, NoBuffer: 7, FreeWaits: 6, MaxFreeWaiters: 4, BusyWaits: 5, MaxBusyWaiters: 3,
	}
	for _, text := range []string{sample, Format([]Record{want})} {
		if got, err := Read(strings.NewReader(text)); err != nil || len(got) != 1 || got[0] != want {
			t.Errorf("Read(%q) = %+v, %v; want %+v", text, got, err, want)
		}
	}
}

func TestReadRejectsBadFiles(t *testing.T) {
	for want, text := range map[string]string{
		"empty":                          "",
		"no column Buffer_Total":         strings.Replace(sample, "Buffer_Total", "Total", 1),
		"line 2: wrong number of fields": sample[:len(sample)-30],
		`line 2: Buffer_Size is "-1"`:    strings.Replace(sample, "262144", "-1", 1),
		`line 2: the date "05.01.2026"`:  strings.Replace(sample, "2026/01/05", "05.01.2026", 1),
	} {
		if _, err := Read(strings.NewReader(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got error %v, want %s", err, want)
		}
	}
}
