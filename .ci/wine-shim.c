// Supplies what Go and mqhk need and Wine 8 lacks, so that the tests can run the unmodified
// mqhk.exe. It is installed as bcryptprimitives.dll, which every Go program loads first, and
// as icuin.dll.
#include <windows.h>
#include <winternl.h>

BOOLEAN SystemFunction036(void *, ULONG); // RtlGenRandom

__declspec(dllexport) BOOL ProcessPrng(void *data, SIZE_T size) { return SystemFunction036(data, size); }

__declspec(dllexport) int ucal_getDefaultTimeZone(WCHAR *name, int capacity, int *status) {
  return lstrlenW(lstrcpynW(name, L"Europe/Vienna", capacity));
}

static LONG (*setInformation)(HANDLE, void *, void *, ULONG, int);

// os.RemoveAll falls back to an older call after "not supported", but Wine says "not implemented".
static LONG translate(HANDLE file, void *io, void *info, ULONG size, int class) {
  LONG status = setInformation(file, io, info, size, class);
  return status == (LONG)0xC0000002 ? (LONG)0xC00000BB : status;
}

static typeof(NtCreateFile) *createFile;

// A new file without an ACL gets that of its directory. Wine has no inheritance.
static LONG inherit(HANDLE *file, ACCESS_MASK access, OBJECT_ATTRIBUTES *original, IO_STATUS_BLOCK *io, LARGE_INTEGER *size,
                    ULONG attributes, ULONG share, ULONG mode, ULONG options, void *ea, ULONG eaSize) {
  OBJECT_ATTRIBUTES object = *original;
  WCHAR parent[1024], *last;
  DWORD descriptor[256], length;
  if (mode != FILE_OPEN && !object.SecurityDescriptor && !object.RootDirectory && !(attributes & FILE_ATTRIBUTE_READONLY)) {
    lstrcpynW(parent, object.ObjectName->Buffer, min(1024, object.ObjectName->Length / 2));
    if ((last = wcsrchr(parent, '\\'))) last[1] = 0;
    if (GetFileSecurityW(parent, DACL_SECURITY_INFORMATION, descriptor, sizeof descriptor, &length)) object.SecurityDescriptor = descriptor;
  }
  return createFile(file, access, &object, io, size, attributes, share, mode, options, ea, eaSize);
}

static typeof(NtOpenFile) *openFile;

// A child would inherit the writing end of its own standard input, and never see its end.
static LONG openPrivately(HANDLE *file, ACCESS_MASK access, OBJECT_ATTRIBUTES *object, IO_STATUS_BLOCK *io, ULONG share, ULONG options) {
  object->Attributes &= ~OBJ_INHERIT;
  return openFile(file, access, object, io, share, options);
}

// Wine reports success without creating a symbolic link. Windows refuses one to an ordinary user.
static BOOLEAN refuseLink(void) {
  SetLastError(ERROR_PRIVILEGE_NOT_HELD);
  return FALSE;
}

// Redirects a function. For a system call, which in Wine is 32 bytes of relocatable code, it returns the original.
static void *redirect(const char *module, const char *name, void *to) {
  BYTE *entry = (BYTE *)GetProcAddress(GetModuleHandleA(module), name);
  void *original = memcpy(VirtualAlloc(NULL, 32, MEM_COMMIT, PAGE_EXECUTE_READWRITE), entry, 32);
  DWORD protection;
  VirtualProtect(entry, 32, PAGE_EXECUTE_READWRITE, &protection);
  memcpy(entry, "\xff\x25\0\0\0\0", 6); // jump to the address that follows
  *(void **)(entry + 6) = to;
  return original;
}

BOOL WINAPI DllMain(HINSTANCE self, DWORD reason, void *reserved) {
  if (reason == DLL_PROCESS_ATTACH && self == GetModuleHandleA("bcryptprimitives")) {
    setInformation = redirect("ntdll", "NtSetInformationFile", translate);
    createFile = redirect("ntdll", "NtCreateFile", inherit);
    openFile = redirect("ntdll", "NtOpenFile", openPrivately);
    redirect("kernelbase", "CreateSymbolicLinkW", refuseLink);
  }
  return TRUE;
}

// Wine's sc.exe lacks "control". Run this with rundll32.
__declspec(dllexport) void paramchange(void) {
  SERVICE_STATUS status;
  SC_HANDLE service = OpenServiceA(OpenSCManagerA(NULL, NULL, SC_MANAGER_CONNECT), "mqhk", SERVICE_ALL_ACCESS);
  ExitProcess(!ControlService(service, SERVICE_CONTROL_PARAMCHANGE, &status));
}
