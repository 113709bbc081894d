// LevelDB includes this header, which MinGW lacks.
#pragma once

#define __BYTE_ORDER __BYTE_ORDER__
#define __LITTLE_ENDIAN __ORDER_LITTLE_ENDIAN__
