// Glue of the calls that report quotas: two of btrfs, and quotactl_fd.
#include "quotas.h"

#include "../seccomp.h"
#include "../system.h"

#ifndef THEMIS_LINUX

namespace themis::binding {

void add_quotas(Napi::Env, Napi::Object) {}

}  // namespace themis::binding

#else

#include <linux/btrfs.h>
#include <linux/btrfs_tree.h>
#include <linux/quota.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <climits>
#include <cstdio>

#include "arguments.h"

namespace themis::binding {

namespace {

// Since Linux 5.14, with one number on all architectures; older headers lack it.
constexpr long quotactl_fd_call = 443;

bool read_descriptor(napi_env env, napi_callback_info info, int& descriptor) {
  napi_value value;
  size_t count = 1;
  uint64_t number = 0;
  if (napi_get_cb_info(env, info, &count, &value, nullptr, nullptr) != napi_ok || count < 1 ||
      !read_integer(env, value, INT_MAX, number)) {
    return false;
  }
  descriptor = static_cast<int>(number);
  return true;
}

napi_value subvolume(napi_env env, napi_callback_info info) {
  int descriptor = -1;
  if (!read_descriptor(env, info, descriptor)) return refuse(env, "subvolume takes (descriptor)");
  btrfs_ioctl_fs_info_args system = {};
  btrfs_ioctl_ino_lookup_args lookup = {};
  // Asks for the subvolume of the file alone, which needs no privilege.
  lookup.objectid = BTRFS_FIRST_FREE_OBJECTID;
  if (ioctl(descriptor, BTRFS_IOC_FS_INFO, &system) != 0 ||
      ioctl(descriptor, BTRFS_IOC_INO_LOOKUP, &lookup) != 0) {
    return nullptr;
  }
  char text[64];
  int length = 0;
  for (int i = 0; i < BTRFS_FSID_SIZE; i++) {
    const bool has_dash = i == 4 || i == 6 || i == 8 || i == 10;
    length += std::snprintf(text + length, sizeof text - length, has_dash ? "-%02x" : "%02x",
                            system.fsid[i]);
  }
  length += std::snprintf(text + length, sizeof text - length, "/%llu",
                          static_cast<unsigned long long>(lookup.treeid));
  napi_value result = nullptr;
  napi_create_string_latin1(env, text, static_cast<size_t>(length), &result);
  return result;
}

napi_value user_quotas(napi_env env, napi_callback_info info) {
  int descriptor = -1;
  if (!read_descriptor(env, info, descriptor)) return refuse(env, "userQuotas takes (descriptor)");
  napi_value result = nullptr;
  if (napi_create_array(env, &result) != napi_ok) return nullptr;
  // Quotas do not apply to root.
  if (geteuid() == 0 || are_system_calls_filtered()) return result;
  uint32_t length = 0;
  const auto add = [&](uint64_t bytes) {
    napi_value number = nullptr;
    napi_create_double(env, static_cast<double>(bytes), &number);
    napi_set_element(env, result, length++, number);
  };
  const struct {
    int type;
    unsigned id;
  } owners[] = {{USRQUOTA, geteuid()}, {GRPQUOTA, getegid()}};
  for (const auto& owner : owners) {
    if_dqblk quota = {};
    const int command = QCMD(Q_GETQUOTA, owner.type);
    if (syscall(quotactl_fd_call, descriptor, command, owner.id, &quota) != 0) continue;
    // A soft limit may be exceeded for some days.
    const uint64_t blocks = quota.dqb_bhardlimit != 0 ? quota.dqb_bhardlimit : quota.dqb_bsoftlimit;
    if (blocks == 0) continue;
    add(blocks * QIF_DQBLKSIZE);
    add(quota.dqb_curspace);
  }
  return result;
}

void add(Napi::Env env, Napi::Object exports, const char* name, napi_callback callback) {
  napi_value function = nullptr;
  const napi_status status =
      napi_create_function(env, name, NAPI_AUTO_LENGTH, callback, nullptr, &function);
  NAPI_THROW_IF_FAILED_VOID(env, status);
  exports.Set(name, Napi::Value(env, function));
}

}  // namespace

void add_quotas(Napi::Env env, Napi::Object exports) {
  add(env, exports, "subvolume", subvolume);
  add(env, exports, "userQuotas", user_quotas);
}

}  // namespace themis::binding

#endif
