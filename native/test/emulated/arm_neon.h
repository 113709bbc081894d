// Stands in for the compiler's header, as immintrin.h beside it does.
#pragma once

#define SIMDE_ENABLE_NATIVE_ALIASES
#include <simde/arm/neon/and.h>
#include <simde/arm/neon/ceq.h>
#include <simde/arm/neon/dup_n.h>
#include <simde/arm/neon/eor.h>
#include <simde/arm/neon/ld1.h>
#include <simde/arm/neon/minv.h>
#include <simde/arm/neon/qtbl.h>
#include <simde/arm/neon/shr_n.h>
#include <simde/arm/neon/st1.h>
