// The system whose calls the addon uses. Sources test these macros, not the compiler's own, so that
// a build with THEMIS_DARWIN_TWIN takes the branches of macOS on Linux (test/darwin-twin.mjs).
#pragma once

#if defined(__APPLE__) || defined(THEMIS_DARWIN_TWIN)
#define THEMIS_DARWIN
#elif defined(__linux__)
#define THEMIS_LINUX
#endif
