// The parts of the C++ runtime that the addon needs, for prebuilds alone. With them a prebuild
// links against no library: it takes the functions of C from the Node that loads it, be it with an
// old glibc, a new one, or musl.
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cstdint>
#include <cstdlib>
#include <new>
#include <string>

// The addon is compiled without exceptions: these end the process, as an exception would.
namespace std {
void __throw_bad_alloc() { abort(); }
void __throw_bad_array_new_length() { abort(); }
void __throw_length_error(const char*) { abort(); }
void __throw_logic_error(const char*) { abort(); }
void __throw_out_of_range_fmt(const char*, ...) { abort(); }
void __throw_bad_function_call() { abort(); }
void __throw_system_error(int) { abort(); }
template class basic_string<char>;
}  // namespace std

void* operator new(size_t size) {
  void* memory = malloc(size == 0 ? 1 : size);
  if (memory == nullptr) abort();
  return memory;
}
void operator delete(void* memory) noexcept { free(memory); }
void operator delete(void* memory, size_t) noexcept { free(memory); }
void* operator new[](size_t size) { return operator new(size); }
void operator delete[](void* memory) noexcept { free(memory); }
void operator delete[](void* memory, size_t) noexcept { free(memory); }

extern "C" {

void __cxa_pure_virtual() { abort(); }

// glibc has it as a function since 2.33.
int stat(const char* path, struct stat* status) {
  return static_cast<int>(syscall(SYS_newfstatat, AT_FDCWD, path, status, 0));
}

// Since 2.32, glibc sets this when reference counts need not be atomic.
char __libc_single_threaded = 0;

// Guards of static variables in functions: byte 0 is 1 when the variable is there, as the compiler
// reads it; byte 1 is 1 while a thread makes it.
int __cxa_guard_acquire(uint8_t* guard) {
  if (__atomic_load_n(&guard[0], __ATOMIC_ACQUIRE) != 0) return 0;
  while (__atomic_exchange_n(&guard[1], 1, __ATOMIC_ACQUIRE) != 0) {
  }
  if (__atomic_load_n(&guard[0], __ATOMIC_ACQUIRE) == 0) return 1;
  __atomic_store_n(&guard[1], 0, __ATOMIC_RELEASE);
  return 0;
}

void __cxa_guard_release(uint8_t* guard) {
  __atomic_store_n(&guard[0], 1, __ATOMIC_RELEASE);
  __atomic_store_n(&guard[1], 0, __ATOMIC_RELEASE);
}

}  // extern "C"
