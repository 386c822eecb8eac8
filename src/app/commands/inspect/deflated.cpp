#include "app/commands/inspect/deflated.hpp"

#include "core/base/cannot_start.hpp"

#ifdef OVID_HAS_ZLIB

#include <new>

#include <zlib.h>

#include "core/base/check.hpp"

namespace ovid::app {

std::string deflated(std::string_view bytes) {
  constexpr int kWindowBits = -15;  // negative: without a header
  constexpr int kMemoryLevel = 9;
  z_stream stream{};
  const int begun = deflateInit2(&stream, Z_DEFAULT_COMPRESSION, Z_DEFLATED, kWindowBits,
                                 kMemoryLevel, Z_DEFAULT_STRATEGY);
  if (begun != Z_OK) throw std::bad_alloc();
  std::string packed(deflateBound(&stream, bytes.size()), '\0');
  stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(bytes.data()));
  stream.avail_in = static_cast<uInt>(bytes.size());
  stream.next_out = reinterpret_cast<Bytef*>(packed.data());
  stream.avail_out = static_cast<uInt>(packed.size());
  base::check(deflate(&stream, Z_FINISH) == Z_STREAM_END, "the bound of zlib is enough");
  packed.resize(stream.total_out);
  deflateEnd(&stream);
  return packed;
}

}  // namespace ovid::app

#else

std::string ovid::app::deflated(std::string_view) {
  throw base::CannotStart("HTML output requires zlib; install zlib1g-dev and rebuild");
}

#endif
