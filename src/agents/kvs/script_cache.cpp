#include "agents/kvs/script_cache.hpp"

#include "agents/kvs/sha1.hpp"
#include "core/base/letter_case.hpp"

namespace ovid::agents {
namespace {

constexpr std::size_t kScriptOverheadBytes = 256;

}  // namespace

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
  const auto found = scripts_.find(base::lower_case(sha));
  return found == scripts_.end() ? nullptr : &found->second;
}

}  // namespace ovid::agents
