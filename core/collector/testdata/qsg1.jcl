//MQHKQSG1 JOB (ACCOUNT),'MQHK COLLECTOR',CLASS=A,MSGCLASS=X
//*
//* mqhk collector for z/OS: queue-sharing group QSG1, job 1 of 1
//*
//* Writes a transcript (the queries and responses that mqhk needs for
//* a plan) to the z/OS UNIX file in SET OUT=. Apart from that file the
//* job is read-only: it runs DISPLAY commands, LISTCAT and CSQJU004.
//* If the file exists, the job ends with a JCL error before any query.
//*
//* Before you submit it, adapt the JOB statement and the prefix of the
//* MQ libraries (SET MQHLQ=; SCSQANLE is the English library). Run it
//* on a system where a group member is active. CSQJU004 output for a
//* member on another system can be inconsistent during a log switch;
//* if a plan reports that, run the job again.
//*
//* Condition codes: 0 success; 4 a catalog entry is missing; 8 or more
//* see the step. Each query has two steps, H (header) and A (output),
//* which run even if earlier steps failed; a plan lists the missing
//* data. A missing data set (BSDS=, FROM=) is a JCL error, which ends
//* the job.
//*
//* Required authority
//*   CSQUTIL    connect, and READ for DISPLAY (class MQCMDS) on all
//*              members, because of CMDSCOPE(*); UPDATE (class
//*              MQQUEUE) on SYSTEM.COMMAND.INPUT,
//*              SYSTEM.COMMAND.REPLY.MODEL and SYSTEM.CSQUTIL.*
//*   CSQJU004   READ on the BSDS data sets
//*   LISTCAT    READ on the catalogs
//*   z/OS UNIX  an OMVS segment, WRITE on the output directory
//*
//* Transfer the file in text mode: it is EBCDIC (IBM-1047), and mqhk
//* reads UTF-8. It contains no message data. It contains names, which
//* mqhk can anonymise (docs/reference/transcript.md).
//*
//* Not collected
//*   D XCF,STR: no standard program prints a console display. Plans do
//*     not require it.
//*   the system log of QMBK: no name was specified.
//*
// SET MQHLQ=MQ940.HLQ
// SET TO=QSG1
// SET OUT='/u/mqadm/qsg1.mqt'
//*
//* Each procedure writes a block header, then a program's output.
//ASK      PROC
//H        EXEC PGM=IEBGENER,COND=EVEN
//SYSPRINT DD DUMMY
//SYSIN    DD DUMMY
//SYSUT2   DD PATH='&OUT',PATHOPTS=(OWRONLY,OAPPEND),FILEDATA=TEXT,
//            RECFM=FB,LRECL=80,BLKSIZE=800
//A        EXEC PGM=CSQUTIL,PARM='&TO',COND=EVEN
//STEPLIB  DD DISP=SHR,DSN=&MQHLQ..SCSQANLE
//         DD DISP=SHR,DSN=&MQHLQ..SCSQAUTH
//SYSPRINT DD PATH='&OUT',PATHOPTS=(OWRONLY,OAPPEND),FILEDATA=TEXT
//         PEND
//*
//MAP      PROC BSDS=
//H        EXEC PGM=IEBGENER,COND=EVEN
//SYSPRINT DD DUMMY
//SYSIN    DD DUMMY
//SYSUT2   DD PATH='&OUT',PATHOPTS=(OWRONLY,OAPPEND),FILEDATA=TEXT,
//            RECFM=FB,LRECL=80,BLKSIZE=800
//A        EXEC PGM=CSQJU004,COND=EVEN
//STEPLIB  DD DISP=SHR,DSN=&MQHLQ..SCSQANLE
//         DD DISP=SHR,DSN=&MQHLQ..SCSQAUTH
//SYSUT1   DD DISP=SHR,DSN=&BSDS
//SYSPRINT DD PATH='&OUT',PATHOPTS=(OWRONLY,OAPPEND),FILEDATA=TEXT
//         PEND
//*
//CAT      PROC
//H        EXEC PGM=IEBGENER,COND=EVEN
//SYSPRINT DD DUMMY
//SYSIN    DD DUMMY
//SYSUT2   DD PATH='&OUT',PATHOPTS=(OWRONLY,OAPPEND),FILEDATA=TEXT,
//            RECFM=FB,LRECL=80,BLKSIZE=800
//A        EXEC PGM=IDCAMS,COND=EVEN
//SYSPRINT DD PATH='&OUT',PATHOPTS=(OWRONLY,OAPPEND),FILEDATA=TEXT
//         PEND
//*
//COPY     PROC FROM=
//H        EXEC PGM=IEBGENER,COND=EVEN
//SYSPRINT DD DUMMY
//SYSIN    DD DUMMY
//SYSUT2   DD PATH='&OUT',PATHOPTS=(OWRONLY,OAPPEND),FILEDATA=TEXT,
//            RECFM=FB,LRECL=80,BLKSIZE=800
//A        EXEC PGM=IEBGENER,COND=EVEN
//SYSPRINT DD DUMMY
//SYSIN    DD DUMMY
//SYSUT1   DD DISP=SHR,DSN=&FROM
//SYSUT2   DD PATH='&OUT',PATHOPTS=(OWRONLY,OAPPEND),FILEDATA=TEXT
//         PEND
//*
//* Create the file and declare the group.
//NEW      EXEC PGM=IEBGENER
//SYSPRINT DD DUMMY
//SYSIN    DD DUMMY
//SYSUT2   DD PATH='&OUT',PATHOPTS=(OWRONLY,OCREAT,OEXCL),
//            PATHMODE=(SIRUSR,SIWUSR),FILEDATA=TEXT,
//            RECFM=FB,LRECL=80,BLKSIZE=800
//SYSUT1   DD *
# mqhk transcript, written by the collector for z/OS
>>> QSG QSG1 zos
>>> MEMBER QMA1 QSG1 active
>>> MEMBER QMBK QSG1 active
>>> ZONE QSG1 Europe/Berlin
/*
//*
//* Record the time. The argument cannot contain blanks, so it uses %t.
//CLOCK    EXEC PGM=BPXBATCH,COND=EVEN
//STDOUT   DD PATH='&OUT',PATHOPTS=(OWRONLY,OAPPEND)
//STDERR   DD SYSOUT=*
//STDPARM  DD *
PGM /bin/date -u +>>>%tCLOCK%t%Y-%m-%dT%H:%M:%SZ
/*
//*
//* Group members. Any active member responds for the whole group.
//Q0001    EXEC ASK
//H.SYSUT1 DD *
>>> MQSC QSG1: DISPLAY GROUP
/*
//A.SYSIN  DD *
COMMAND DDNAME(CMDS) RESPTIME(120) FAILURE(CONTINUE)
/*
//A.CMDS   DD *
DISPLAY GROUP
/*
//*
//* The structures: definitions, states, backups, connections.
//Q0002    EXEC ASK
//H.SYSUT1 DD *
>>> MQSC QSG1: DISPLAY CFSTRUCT(*) ALL
/*
//A.SYSIN  DD *
COMMAND DDNAME(CMDS) RESPTIME(120) FAILURE(CONTINUE)
/*
//A.CMDS   DD *
DISPLAY CFSTRUCT(*) ALL
/*
//Q0003    EXEC ASK
//H.SYSUT1 DD *
>>> MQSC QSG1: DISPLAY CFSTATUS(*) TYPE(SUMMARY)
/*
//A.SYSIN  DD *
COMMAND DDNAME(CMDS) RESPTIME(120) FAILURE(CONTINUE)
/*
//A.CMDS   DD *
DISPLAY CFSTATUS(*) TYPE(SUMMARY)
/*
//Q0004    EXEC ASK
//H.SYSUT1 DD *
>>> MQSC QSG1: DISPLAY CFSTATUS(*) TYPE(BACKUP)
/*
//A.SYSIN  DD *
COMMAND DDNAME(CMDS) RESPTIME(120) FAILURE(CONTINUE)
/*
//A.CMDS   DD *
DISPLAY CFSTATUS(*) TYPE(BACKUP)
/*
//Q0005    EXEC ASK
//H.SYSUT1 DD *
>>> MQSC QSG1: DISPLAY CFSTATUS(*) TYPE(CONNECT)
/*
//A.SYSIN  DD *
COMMAND DDNAME(CMDS) RESPTIME(120) FAILURE(CONTINUE)
/*
//A.CMDS   DD *
DISPLAY CFSTATUS(*) TYPE(CONNECT)
/*
//Q0006    EXEC ASK
//H.SYSUT1 DD *
>>> MQSC QSG1: DISPLAY CFSTATUS(*) TYPE(SMDS)
/*
//A.SYSIN  DD *
COMMAND DDNAME(CMDS) RESPTIME(120) FAILURE(CONTINUE)
/*
//A.CMDS   DD *
DISPLAY CFSTATUS(*) TYPE(SMDS)
/*
//*
//* Each member's required log range and log status.
//Q0007    EXEC ASK
//H.SYSUT1 DD *
>>> MQSC QSG1: DISPLAY USAGE TYPE(DATASET) CMDSCOPE(*)
/*
//A.SYSIN  DD *
COMMAND DDNAME(CMDS) RESPTIME(120) FAILURE(CONTINUE)
/*
//A.CMDS   DD *
DISPLAY USAGE TYPE(DATASET) CMDSCOPE(*)
/*
//Q0008    EXEC ASK
//H.SYSUT1 DD *
>>> MQSC QSG1: DISPLAY USAGE CMDSCOPE(*)
/*
//A.SYSIN  DD *
COMMAND DDNAME(CMDS) RESPTIME(120) FAILURE(CONTINUE)
/*
//A.CMDS   DD *
DISPLAY USAGE CMDSCOPE(*)
/*
//Q0009    EXEC ASK
//H.SYSUT1 DD *
>>> MQSC QSG1: DISPLAY LOG CMDSCOPE(*)
/*
//A.SYSIN  DD *
COMMAND DDNAME(CMDS) RESPTIME(120) FAILURE(CONTINUE)
/*
//A.CMDS   DD *
DISPLAY LOG CMDSCOPE(*)
/*
//Q0010    EXEC ASK
//H.SYSUT1 DD *
>>> MQSC QSG1: DISPLAY ARCHIVE CMDSCOPE(*)
/*
//A.SYSIN  DD *
COMMAND DDNAME(CMDS) RESPTIME(120) FAILURE(CONTINUE)
/*
//A.CMDS   DD *
DISPLAY ARCHIVE CMDSCOPE(*)
/*
//Q0011    EXEC ASK
//H.SYSUT1 DD *
>>> MQSC QSG1: DISPLAY SYSTEM CMDSCOPE(*)
/*
//A.SYSIN  DD *
COMMAND DDNAME(CMDS) RESPTIME(120) FAILURE(CONTINUE)
/*
//A.CMDS   DD *
DISPLAY SYSTEM CMDSCOPE(*)
/*
//*
//* Usage of the shared message data sets.
//Q0012    EXEC ASK
//H.SYSUT1 DD *
>>> MQSC QSG1: DISPLAY USAGE TYPE(SMDS) CMDSCOPE(*)
/*
//A.SYSIN  DD *
COMMAND DDNAME(CMDS) RESPTIME(120) FAILURE(CONTINUE)
/*
//A.CMDS   DD *
DISPLAY USAGE TYPE(SMDS) CMDSCOPE(*)
/*
//*
//* Applications connected to the member that backs up structures.
//Q0013    EXEC ASK
//H.SYSUT1 DD *
>>> MQSC QSG1: DISPLAY CONN
/*
//A.SYSIN  DD *
COMMAND DDNAME(CMDS) RESPTIME(120) FAILURE(CONTINUE)
/*
//A.CMDS   DD *
DISPLAY CONN(*) WHERE(APPLTYPE NE SYSTEM) TYPE(CONN) APPLTYPE APPLTAG +
  CHANNEL +
  CMDSCOPE(QMBK)
/*
//*
//* Each structure's shared message data sets and their connections.
//Q0014    EXEC ASK
//H.SYSUT1 DD *
>>> MQSC QSG1: DISPLAY SMDS(*) CFSTRUCT(APPSTR1) ALL
/*
//A.SYSIN  DD *
COMMAND DDNAME(CMDS) RESPTIME(120) FAILURE(CONTINUE)
/*
//A.CMDS   DD *
DISPLAY SMDS(*) CFSTRUCT(APPSTR1) ALL
/*
//Q0015    EXEC ASK
//H.SYSUT1 DD *
>>> MQSC QSG1: DISPLAY SMDSCONN(*) CFSTRUCT(APPSTR1) CMDSCOPE(*)
/*
//A.SYSIN  DD *
COMMAND DDNAME(CMDS) RESPTIME(120) FAILURE(CONTINUE)
/*
//A.CMDS   DD *
DISPLAY SMDSCONN(*) CFSTRUCT(APPSTR1) CMDSCOPE(*)
/*
//Q0016    EXEC ASK
//H.SYSUT1 DD *
>>> MQSC QSG1: DISPLAY SMDS(*) CFSTRUCT(CSQSYSAPPL) ALL
/*
//A.SYSIN  DD *
COMMAND DDNAME(CMDS) RESPTIME(120) FAILURE(CONTINUE)
/*
//A.CMDS   DD *
DISPLAY SMDS(*) CFSTRUCT(CSQSYSAPPL) ALL
/*
//Q0017    EXEC ASK
//H.SYSUT1 DD *
>>> MQSC QSG1: DISPLAY SMDSCONN(*) CFSTRUCT(CSQSYSAPPL) CMDSCOPE(*)
/*
//A.SYSIN  DD *
COMMAND DDNAME(CMDS) RESPTIME(120) FAILURE(CONTINUE)
/*
//A.CMDS   DD *
DISPLAY SMDSCONN(*) CFSTRUCT(CSQSYSAPPL) CMDSCOPE(*)
/*
//*
//* Each member's log inventory.
//Q0018    EXEC MAP,BSDS=MQP.QMA1.BSDS01
//H.SYSUT1 DD *
>>> JOB QMA1: CSQJU004
/*
//Q0019    EXEC MAP,BSDS=MQP.QMBK.BSDS01
//H.SYSUT1 DD *
>>> JOB QMBK: CSQJU004
/*
//*
//* The catalog: shared message data sets, archive logs.
//Q0020    EXEC CAT
//H.SYSUT1 DD *
>>> IDCAMS QSG1: LISTCAT
/*
//A.SYSIN  DD *
 LISTCAT ENTRIES( -
   'MQP.QMA1.APPSTR1.SMDS' -
   'MQP.QMBK.APPSTR1.SMDS') ALL
/*
//Q0021    EXEC CAT
//H.SYSUT1 DD *
>>> IDCAMS QMA1: LISTCAT LEVEL(MQP.QMA1.ARC1) ALL
/*
//A.SYSIN  DD *
 LISTCAT LEVEL(MQP.QMA1.ARC1) ALL
/*
//Q0022    EXEC CAT
//H.SYSUT1 DD *
>>> IDCAMS QMA1: LISTCAT LEVEL(MQP.QMA1.ARC2) ALL
/*
//A.SYSIN  DD *
 LISTCAT LEVEL(MQP.QMA1.ARC2) ALL
/*
//Q0023    EXEC CAT
//H.SYSUT1 DD *
>>> IDCAMS QMBK: LISTCAT LEVEL(MQP.QMBK.ARC1) ALL
/*
//A.SYSIN  DD *
 LISTCAT LEVEL(MQP.QMBK.ARC1) ALL
/*
//*
//* Data sets prepared by the site: Db2 rows and system logs.
//Q0024    EXEC COPY,FROM=MQP.QSG1.STRBACK
//H.SYSUT1 DD *
>>> DB2 QSG1: CSQ.ADMIN_B_STRBACKUP
/*
//Q0025    EXEC COPY,FROM=MQP.QMA1.LOG
//H.SYSUT1 DD *
>>> SYSLOG QMA1
/*
//
