// A volume that reads refer to by number. The first read opens it, in the read's thread; it closes
// with its last reference.
#pragma once

#include <atomic>
#include <mutex>
#include <string>
#include <utility>

namespace themis::binding {

class VolumeFile {
 public:
  explicit VolumeFile(std::string path) : path_(std::move(path)) {}
  VolumeFile(const VolumeFile&) = delete;
  VolumeFile& operator=(const VolumeFile&) = delete;
  ~VolumeFile();

  // Below 0 while it cannot be opened.
  int descriptor();
  // Below 0 until a thread has opened it.
  int opened() const { return descriptor_; }

 private:
  const std::string path_;
  std::mutex opening_;
  std::atomic<int> descriptor_{-1};
};

}  // namespace themis::binding
