#include "kvs/script_cache.hpp"

#include <array>
#include <cstdint>

#include <sha1.h>

namespace ovid::agents {
namespace {

constexpr std::size_t kScriptOverheadBytes = 256;

}  // namespace

std::string sha1_hex(std::string_view bytes) {
  std::array<char, SHA1_DIGEST_STRING_LENGTH> digest{};
  return SHA1Data(reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size(), digest.data());
}

std::string ScriptCache::add(std::string_view body) {
  std::string sha = sha1_hex(body);
  if (!scripts_.try_emplace(sha, body).second) return sha;
  order_.push_back(sha);
  bytes_ += body.size() + kScriptOverheadBytes;
  while (bytes_ > kBytesMax && order_.size() > 1) {
    bytes_ -= scripts_.extract(order_.front()).mapped().size() + kScriptOverheadBytes;
    order_.pop_front();
  }
  return sha;
}

const std::string* ScriptCache::find(std::string_view sha) const {
  std::string lowercase(sha);
  for (char& digit : lowercase)
    if (digit >= 'A' && digit <= 'F') digit = static_cast<char>(digit - 'A' + 'a');
  const auto found = scripts_.find(lowercase);
  return found == scripts_.end() ? nullptr : &found->second;
}

}  // namespace ovid::agents
