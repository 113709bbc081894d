// Stands in for kernel/cpu_features.cc: the emulated CPU has every feature.
#include "../../kernel/cpu_features.h"

namespace themis::kernel {

CpuFeatures detect_cpu_features() { return ~CpuFeatures{0}; }

std::string describe(CpuFeatures) { return ""; }

}  // namespace themis::kernel
