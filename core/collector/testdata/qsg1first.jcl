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
//*   the Db2 table CSQ.ADMIN_B_STRBACKUP: without it a plan cannot
//*     confirm that RECOVER CFSTRUCT would work. See
//*     docs/reference/zos.md.
//*   data that requires member, structure and data set names: mqhk
//*     collector zos --transcript generates a second job from this
//*     job's output.
//*
// SET MQHLQ=MQ.HLQ
// SET TO=QMA1
// SET OUT='/u/mqadm/first.mqt'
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
//
