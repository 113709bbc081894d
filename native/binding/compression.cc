// Glue of Snappy's two calls.
#include "compression.h"

#include "../leveldb/leveldb.h"

#include <snappy.h>

#include <memory>

#include "arguments.h"

namespace themis::binding {

namespace {

// Bounds the memory of one call. Snappy itself takes up to 4 GiB.
constexpr size_t kInputBytesMax = size_t{1} << 24;

napi_value compress(napi_env env, napi_callback_info info) {
  napi_value value = nullptr;
  size_t count = 1;
  View<const char> bytes;
  if (napi_get_cb_info(env, info, &count, &value, nullptr, nullptr) != napi_ok || count < 1 ||
      !read_view(env, value, napi_uint8_array, bytes) || bytes.length > kInputBytesMax) {
    return refuse(env, "compress takes a Uint8Array of at most 16 MiB");
  }
  const std::unique_ptr<char[]> block(new char[snappy::MaxCompressedLength(bytes.length)]);
  size_t length = 0;
  snappy::RawCompress(bytes.data, bytes.length, block.get(), &length);
  napi_value result = nullptr;
  const napi_status status = napi_create_buffer_copy(env, length, block.get(), nullptr, &result);
  NAPI_THROW_IF_FAILED(env, status, nullptr);
  return result;
}

napi_value decompress(napi_env env, napi_callback_info info) {
  napi_value values[2];
  size_t count = 2;
  View<const char> block;
  View<char> target;
  if (napi_get_cb_info(env, info, &count, values, nullptr, nullptr) != napi_ok || count < 2 ||
      !read_view(env, values[0], napi_uint8_array, block) ||
      !read_view(env, values[1], napi_uint8_array, target)) {
    return refuse(env, "decompress takes two Uint8Arrays");
  }
  size_t length = 0;
  const bool is_sound = snappy::GetUncompressedLength(block.data, block.length, &length) &&
                        length == target.length &&
                        snappy::RawUncompress(block.data, block.length, target.data);
  napi_value result = nullptr;
  napi_get_boolean(env, is_sound, &result);
  return result;
}

}  // namespace

void add_compression(Napi::Env env, Napi::Object exports) {
  const struct {
    const char* name;
    napi_callback callback;
  } functions[] = {{"compress", compress}, {"decompress", decompress}};
  Napi::Object calls = Napi::Object::New(env);
  for (const auto& [name, callback] : functions) {
    napi_value function = nullptr;
    const napi_status status =
        napi_create_function(env, name, NAPI_AUTO_LENGTH, callback, nullptr, &function);
    NAPI_THROW_IF_FAILED_VOID(env, status);
    calls.Set(name, Napi::Value(env, function));
  }
  exports.Set("snappy", calls);
}

}  // namespace themis::binding
