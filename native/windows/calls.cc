// docs/internals/WINDOWS.md has the rules of Windows that these calls follow, with their sources.
#ifdef __MINGW32__
#include "calls.h"

#include <windows.h>
#include <winioctl.h>

#include <algorithm>
#include <cerrno>

namespace themis::store {

namespace {

// As in src/runtime/io/files/windows-files.ts: 1,375 ms in all.
constexpr DWORD kRetries = 10;
constexpr DWORD kRetryStepMs = 25;
constexpr size_t kTransferBytesMax = size_t{1} << 30;
// ERROR_DISK_QUOTA_EXCEEDED, which MinGW does not name.
constexpr DWORD kQuotaExceeded = 1295;
constexpr DWORD kShared = FILE_SHARE_READ | FILE_SHARE_WRITE | FILE_SHARE_DELETE;

// LevelDB's own thread outlives the thread that loaded the addon, so the addon stays loaded.
__attribute__((constructor)) void pin_module() {
  HMODULE module = nullptr;
  GetModuleHandleExW(GET_MODULE_HANDLE_EX_FLAG_PIN | GET_MODULE_HANDLE_EX_FLAG_FROM_ADDRESS,
                     reinterpret_cast<LPCWSTR>(&pin_module), &module);
}

int errno_of(DWORD error) {
  switch (error) {
    case ERROR_FILE_NOT_FOUND:
    case ERROR_PATH_NOT_FOUND:
      return ENOENT;
    case ERROR_FILE_EXISTS:
    case ERROR_ALREADY_EXISTS:
      return EEXIST;
    case ERROR_DISK_FULL:
    case ERROR_HANDLE_DISK_FULL:
    case kQuotaExceeded:
      return ENOSPC;
    case ERROR_ACCESS_DENIED:
      return EACCES;
    case ERROR_SHARING_VIOLATION:
    case ERROR_LOCK_VIOLATION:
      return EBUSY;
    case ERROR_WRITE_PROTECT:
      return EROFS;
    case ERROR_TOO_MANY_OPEN_FILES:
      return EMFILE;
    case ERROR_NO_SYSTEM_RESOURCES:
    case ERROR_NOT_ENOUGH_MEMORY:
    case ERROR_OUTOFMEMORY:
      return ENOMEM;
    case ERROR_INVALID_FUNCTION:
    case ERROR_INVALID_PARAMETER:
    case ERROR_NOT_SUPPORTED:
      return EINVAL;
    default:
      return EIO;
  }
}

int status_of(bool has_succeeded) {
  if (!has_succeeded) errno = errno_of(GetLastError());
  return has_succeeded ? 0 : -1;
}

// Repeats a call while another program, such as a virus scanner, may be holding the file.
template <typename Call>
int retrying(Call call) {
  for (DWORD retry = 1; status_of(call()) != 0; retry += 1) {
    if ((errno != EACCES && errno != EBUSY) || retry > kRetries) return -1;
    Sleep(retry * kRetryStepMs);
  }
  return 0;
}

// The prefix lifts the limit of 260 characters, and allows only backslashes.
std::wstring wide(const std::string& path) {
  const int bytes = static_cast<int>(path.size());
  std::wstring text(path.size(), L'\0');
  text.resize(MultiByteToWideChar(CP_UTF8, 0, path.data(), bytes, text.data(), bytes));
  std::replace(text.begin(), text.end(), L'/', L'\\');
  if (text.rfind(LR"(\\?\)", 0) == 0 || text.rfind(LR"(\\.\)", 0) == 0) return text;
  return text.rfind(LR"(\\)", 0) == 0 ? LR"(\\?\UNC)" + text.substr(1) : LR"(\\?\)" + text;
}

std::string narrow(const wchar_t* name) {
  char text[3 * MAX_PATH];
  const int bytes = WideCharToMultiByte(CP_UTF8, 0, name, -1, text, sizeof text, nullptr, nullptr);
  return bytes > 0 ? text : "";
}

HANDLE handle_of(int descriptor) { return LongToHandle(descriptor); }

OVERLAPPED position_of(off_t offset) {
  OVERLAPPED position = {};
  position.Offset = static_cast<DWORD>(offset);
  position.OffsetHigh = static_cast<DWORD>(offset >> 32);
  return position;
}

DWORD bounded(size_t length) { return static_cast<DWORD>(std::min(length, kTransferBytesMax)); }

DWORD disposition_of(int flags) {
  if ((flags & O_CREAT) == 0) return OPEN_EXISTING;
  if ((flags & O_EXCL) != 0) return CREATE_NEW;
  return (flags & O_TRUNC) != 0 ? CREATE_ALWAYS : OPEN_ALWAYS;
}

}  // namespace

int open(const char* path, int flags, int) {
  const std::wstring name = wide(path);
  const DWORD rights = GENERIC_READ | ((flags & O_ACCMODE) == O_RDONLY ? 0 : GENERIC_WRITE);
  const DWORD sharing = (flags & kExclusive) != 0 ? 0 : kShared;
  HANDLE file = INVALID_HANDLE_VALUE;
  const int status = retrying([&] {
    file = CreateFileW(name.c_str(), rights, sharing, nullptr, disposition_of(flags),
                       FILE_ATTRIBUTE_NORMAL, nullptr);
    return file != INVALID_HANDLE_VALUE;
  });
  return status == 0 ? HandleToLong(file) : -1;
}

int close(int descriptor) { return status_of(CloseHandle(handle_of(descriptor))); }

ssize_t pread(int descriptor, void* target, size_t length, off_t offset) {
  OVERLAPPED position = position_of(offset);
  DWORD done = 0;
  if (ReadFile(handle_of(descriptor), target, bounded(length), &done, &position)) return done;
  return status_of(GetLastError() == ERROR_HANDLE_EOF);
}

ssize_t pwrite(int descriptor, const void* bytes, size_t length, off_t offset) {
  OVERLAPPED position = position_of(offset);
  DWORD done = 0;
  if (WriteFile(handle_of(descriptor), bytes, bounded(length), &done, &position)) return done;
  return status_of(false);
}

off_t lseek(int descriptor, off_t offset, int whence) {
  static_assert(SEEK_SET == FILE_BEGIN && SEEK_CUR == FILE_CURRENT && SEEK_END == FILE_END);
  LARGE_INTEGER distance = {}, position = {};
  distance.QuadPart = offset;
  const bool has_moved = SetFilePointerEx(handle_of(descriptor), distance, &position, whence);
  return has_moved ? position.QuadPart : status_of(false);
}

int ftruncate(int descriptor, off_t length) {
  FILE_END_OF_FILE_INFO end = {};
  end.EndOfFile.QuadPart = length;
  const HANDLE file = handle_of(descriptor);
  return status_of(SetFileInformationByHandle(file, FileEndOfFileInfo, &end, sizeof end));
}

int fsync(int descriptor) { return status_of(FlushFileBuffers(handle_of(descriptor))); }

int fdatasync(int descriptor) { return fsync(descriptor); }

int access(const char* path, int) {
  return status_of(GetFileAttributesW(wide(path).c_str()) != INVALID_FILE_ATTRIBUTES);
}

int link(const char* from, const char* to) {
  const std::wstring source = wide(from), target = wide(to);
  return retrying([&] { return CreateHardLinkW(target.c_str(), source.c_str(), nullptr); });
}

int rename(const char* from, const char* to) {
  const std::wstring source = wide(from), target = wide(to);
  const DWORD flags = MOVEFILE_REPLACE_EXISTING | MOVEFILE_WRITE_THROUGH;
  return retrying([&] { return MoveFileExW(source.c_str(), target.c_str(), flags); });
}

int unlink(const char* path) {
  const std::wstring name = wide(path);
  return retrying([&] { return DeleteFileW(name.c_str()); });
}

int mkdir(const char* path) { return status_of(CreateDirectoryW(wide(path).c_str(), nullptr)); }

int rmdir(const char* path) { return status_of(RemoveDirectoryW(wide(path).c_str())); }

int list_folder(const std::string& path, std::vector<std::string>& names) {
  WIN32_FIND_DATAW entry;
  const HANDLE search = FindFirstFileW(wide(path + "/*").c_str(), &entry);
  if (search == INVALID_HANDLE_VALUE) return status_of(false);
  do {
    names.push_back(narrow(entry.cFileName));
  } while (FindNextFileW(search, &entry));
  const int status = status_of(GetLastError() == ERROR_NO_MORE_FILES);
  FindClose(search);
  return status;
}

int sync_folder(const std::string& path) {
  const std::wstring name = wide(path);
  HANDLE folder = INVALID_HANDLE_VALUE;
  const int opened = retrying([&] {
    folder = CreateFileW(name.c_str(), GENERIC_WRITE, kShared, nullptr, OPEN_EXISTING,
                         FILE_FLAG_BACKUP_SEMANTICS, nullptr);
    return folder != INVALID_HANDLE_VALUE;
  });
  if (opened != 0) return -1;
  // Some network shares cannot flush a folder.
  const bool is_synced = status_of(FlushFileBuffers(folder)) == 0 || errno == EINVAL;
  CloseHandle(folder);
  return is_synced ? 0 : -1;
}

int make_sparse(const std::string& path) {
  const int descriptor = open(path.c_str(), O_RDWR);
  if (descriptor < 0) return -1;
  DWORD unused = 0;
  const int status = status_of(DeviceIoControl(handle_of(descriptor), FSCTL_SET_SPARSE, nullptr, 0,
                                               nullptr, 0, &unused, nullptr));
  CloseHandle(handle_of(descriptor));
  return status;
}

}  // namespace themis::store
#endif
