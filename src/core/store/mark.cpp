#include "core/store/mark.hpp"

#include <cstddef>
#include <string>
#include <tuple>
#include <utility>

#include "core/base/little_endian.hpp"
#include "core/store/codec.hpp"

namespace ovid::store {
namespace {

// A slot: magic, segment, transaction, salt, and the checksum of these.
constexpr std::string_view kMarkMagic = "OVIDMARK";
constexpr std::size_t kMarkChecksumAt = 32;
constexpr std::size_t kMarkSlotBytes = kMarkChecksumAt + 4;
constexpr std::size_t kSecondSlotAt = 4096;

std::string encode_slot(const Mark& mark) {
  std::string slot(kMarkMagic);
  slot.resize(kMarkSlotBytes);
  base::put(slot.data() + 8, mark.segment);
  base::put(slot.data() + 16, mark.transaction);
  base::put(slot.data() + 24, mark.salt);
  base::put(slot.data() + kMarkChecksumAt, checksum_of({slot.data(), kMarkChecksumAt}));
  return slot;
}

}  // namespace

std::optional<Mark> decode_mark(std::string_view file) {
  if (file.size() < kSecondSlotAt + kMarkSlotBytes) return std::nullopt;
  std::optional<Mark> latest;
  for (const std::size_t at : {std::size_t{0}, kSecondSlotAt}) {
    const std::string_view slot = file.substr(at, kMarkSlotBytes);
    const auto field = [slot](std::size_t offset) {
      return base::get<std::uint64_t>(slot.data() + offset);
    };
    const Mark mark{field(8), field(16), field(24)};
    if (slot != encode_slot(mark)) continue;
    if (!latest ||
        std::tie(mark.segment, mark.transaction) > std::tie(latest->segment, latest->transaction))
      latest = mark;
  }
  return latest;
}

Plan create_mark(const Mark& mark) {
  const std::string draft = std::string(kMarkFile) + ".new";
  std::string bytes = encode_slot(mark);
  bytes.resize(kSecondSlotAt);
  bytes += encode_slot(mark);
  return {CreateFile{draft}, WriteBytes{draft, 0, std::move(bytes)}, SyncFile{draft},
          RenameFile{draft, kMarkFile}};
}

WriteBytes write_mark(const Mark& mark, bool second_slot) {
  return {kMarkFile, second_slot ? kSecondSlotAt : 0, encode_slot(mark)};
}

}  // namespace ovid::store
