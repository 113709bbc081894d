// Takes Node-API from the program that loads the addon, whatever its name. An import from node.exe
// would load a second Node.js from the PATH into such a host, and crash. node-gyp has its own hook.
#ifdef __MINGW32__
// clang-format off
#include <windows.h>
#include <delayimp.h>
// clang-format on

namespace {

// node.exe is the only library whose load is delayed.
FARPROC WINAPI find_host(unsigned event, DelayLoadInfo*) {
  if (event != dliNotePreLoadLibrary) return nullptr;
  const HMODULE shared_node = GetModuleHandleW(L"libnode.dll");
  return reinterpret_cast<FARPROC>(shared_node ? shared_node : GetModuleHandleW(nullptr));
}

}  // namespace

decltype(__pfnDliNotifyHook2) __pfnDliNotifyHook2 = find_host;
#endif
