# The addon for machines without CMake (native/build.mjs); keep it equal to
# native/CMakeLists.txt. Instruction sets are chosen at run time, never by -march.
{
  "targets": [
    {
      "target_name": "themis",
      "sources": [
        # It takes the longest.
        "native/leveldb/database.cc",
        "native/addon.cc",
        "native/binding/allocation.cc",
        "native/binding/coding.cc",
        "native/binding/compression.cc",
        "native/binding/crc32c.cc",
        "native/binding/file_lock.cc",
        "native/binding/file_writes.cc",
        "native/binding/fragment_reads.cc",
        "native/binding/level.cc",
        "native/binding/pages.cc",
        "native/binding/quotas.cc",
        "native/binding/slabs.cc",
        "native/binding/state.cc",
        "native/binding/tiers.cc",
        "native/binding/trial.cc",
        "native/kernel/coder_avx2.cc",
        "native/kernel/coder_avx512.cc",
        "native/kernel/coder_gfni256.cc",
        "native/kernel/coder_gfni512.cc",
        "native/kernel/coder_neon.cc",
        "native/kernel/coder_scalar.cc",
        "native/kernel/coder_self_test.cc",
        "native/kernel/coder_ssse3.cc",
        "native/kernel/coders.cc",
        "native/kernel/coding.cc",
        "native/kernel/coding_tail.cc",
        "native/kernel/cpu_features.cc",
        "native/kernel/crc32c_neon.cc",
        "native/kernel/crc32c_ranges.cc",
        "native/kernel/crc32c_scalar.cc",
        "native/kernel/crc32c_sse42.cc",
        "native/kernel/crc32c_vpclmulqdq.cc",
        "native/kernel/fragment.cc",
        "native/kernel/tiers.cc",
        "native/kernel/trial.cc",
        "native/kernel/tuning.cc",
        "native/leveldb/deletions.cc",
        "native/leveldb/environment.cc",
        "native/leveldb/index_tree.cc",
        "native/leveldb/levels.cc",
        "native/leveldb/order.cc",
        "native/leveldb/order_check.cc",
        "native/leveldb/reader/block.cc",
        "native/leveldb/reader/cache.cc",
        "native/leveldb/reader/lookups.cc",
        "native/leveldb/reader/reader.cc",
        "native/leveldb/reader/tables.cc",
        "native/leveldb/record_check.cc",
        "native/leveldb/scheduler.cc",
        "native/leveldb/sorted_input.cc",
        "native/leveldb/store.cc",
        "native/leveldb/table_file.cc",
        "native/leveldb/table_load.cc",
        "native/leveldb/table_parity.cc",
        "native/windows/calls.cc",
        "native/windows/delay_load.cc",
        "native/windows/system_env.cc"
      ],
      "include_dirs": [
        "<!(node -p \"require('node-addon-api').include_dir\")",
        "<!@(node native/leveldb/sources.mjs)"
      ],
      # Swallow: a thread may be ended while it loads the addon; that is no reason to abort.
      "defines": [
        "NDEBUG",
        "NAPI_VERSION=8",
        "NAPI_DISABLE_CPP_EXCEPTIONS",
        "NODE_API_SWALLOW_UNTHROWABLE_EXCEPTIONS"
      ],
      # LevelDB's own thread outlives the thread that loaded the addon.
      "ldflags": ["-Wl,-z,nodelete"],
      "cflags": ["-O2", "-fvisibility=hidden", "-Wall", "-Wextra"],
      "cflags!": ["-O3"],
      "cflags_cc": ["-std=c++17"],
      "cflags_cc!": ["-std=gnu++17", "-std=gnu++20"],
      "xcode_settings": {
        "CLANG_CXX_LANGUAGE_STANDARD": "c++17",
        "GCC_OPTIMIZATION_LEVEL": "2",
        "GCC_SYMBOLS_PRIVATE_EXTERN": "YES",
        "MACOSX_DEPLOYMENT_TARGET": "11.0"
      }
    }
  ]
}
