// Nothing that is damaged, moved or made by somebody else is taken for a part of a log.

#include "core/store/codec.hpp"

#include <gtest/gtest.h>

namespace ovid::store {
namespace {

const SegmentHeader kHeader{.identity = {"lab", 5, 3, "paxos"},
                            .segment = 7,
                            .needed = 4,
                            .salt = 0x1234'5678'9abc'def0,
                            .before = {12, 34},
                            .complete = 13,
                            .number = 99};
constexpr ValueHeader kValue{.before = 34,
                             .contents = 56,
                             .transaction = 13,
                             .number = 100,
                             .bytes = 10,
                             .agent = {2},
                             .kind = Kind::Checkpoint,
                             .last = true};

std::string encoded(const ValueHeader& value, const Position& position) {
  std::string bytes(position.offset + kValueHeaderBytes, '\0');
  encode(value, position, bytes.data() + position.offset);
  return bytes;
}

TEST(ASegmentsHeader, IsReadAsItWasWritten) {
  for (const char* const grid : {"", "a", "a grid with a name"}) {
    SegmentHeader header = kHeader;
    header.identity.grid = grid;
    const std::string bytes = encode(header);
    EXPECT_EQ(bytes.size() % 8, 0u);
    EXPECT_EQ(bytes.size(), encoded_bytes(header));
    EXPECT_EQ(std::get<SegmentHeader>(decode_segment(bytes + "values")), header);
  }
}

TEST(ASegmentsHeader, IsNotReadIfAnyBitHasChanged) {
  const std::string bytes = encode(kHeader);
  for (std::size_t bit = 0; bit < 8 * bytes.size(); ++bit) {
    std::string damaged = bytes;
    damaged[bit / 8] = static_cast<char>(damaged[bit / 8] ^ (1 << bit % 8));
    const auto decoded = decode_segment(damaged);
    ASSERT_TRUE(std::holds_alternative<BadSegment>(decoded)) << bit;
    EXPECT_EQ(std::get<BadSegment>(decoded), BadSegment::Damaged) << bit;
  }
}

TEST(ASegmentsHeader, IsNotReadIfItIsCut) {
  const std::string bytes = encode(kHeader);
  for (std::size_t size = 0; size < bytes.size(); ++size)
    EXPECT_TRUE(std::holds_alternative<BadSegment>(
        decode_segment(std::string_view(bytes).substr(0, size))));
}

TEST(ASegmentsHeader, OfAnotherVersionIsToldFromADamagedOne) {
  EXPECT_EQ(std::get<BadSegment>(decode_segment(encode(kHeader, kVersion + 1))),
            BadSegment::OtherVersion);
}

TEST(AValuesHeader, IsReadAsItWasWritten) {
  for (const std::uint64_t offset : {0, 8, 4096}) {
    const Position position{7, 1, offset};
    const std::string bytes = encoded(kValue, position);
    EXPECT_EQ(decode_value(bytes, position), kValue);
    EXPECT_EQ(decode_value(std::string_view(bytes).substr(0, bytes.size() - 1), position),
              std::nullopt);
  }
}

TEST(AValuesHeader, IsNotReadIfAnyBitHasChanged) {
  const std::string bytes = encoded(kValue, {});
  for (std::size_t bit = 0; bit < 8 * bytes.size(); ++bit) {
    std::string damaged = bytes;
    damaged[bit / 8] = static_cast<char>(damaged[bit / 8] ^ (1 << bit % 8));
    EXPECT_EQ(decode_value(damaged, {}), std::nullopt) << bit;
  }
}

TEST(AValuesHeader, IsValidAtItsPlaceOnly) {
  const std::string bytes = encoded(kValue, {7, 1, 8});
  EXPECT_EQ(decode_value(bytes, {8, 1, 8}), std::nullopt);
  EXPECT_EQ(decode_value(bytes, {7, 2, 8}), std::nullopt);
  EXPECT_EQ(decode_value(std::string_view(bytes).substr(8), {7, 1, 0}), std::nullopt);
}

TEST(AValuesHeader, IsNotReadBeyondTheEndOfTheFile) {
  EXPECT_EQ(decode_value("short", {}), std::nullopt);
  EXPECT_EQ(decode_value(std::string(100, 'a'), {1, 1, ~std::uint64_t{0}}), std::nullopt);
}

TEST(ZerosAndEmptiness, AreNoHeaders) {
  EXPECT_TRUE(std::holds_alternative<BadSegment>(decode_segment("")));
  EXPECT_TRUE(std::holds_alternative<BadSegment>(decode_segment(std::string(4096, '\0'))));
  EXPECT_EQ(decode_value(std::string(4096, '\0'), {}), std::nullopt);
}

TEST(AFilesName, TellsTheSegment) {
  EXPECT_EQ(file_name(7), "0000000007.log");
  EXPECT_EQ(new_file_name(12'345'678'901), "12345678901.new");
  EXPECT_EQ(segment_of("0000000007.log"), 7u);
  EXPECT_EQ(segment_of("12345678901.log"), 12'345'678'901u);
  EXPECT_EQ(segment_of_new("0000000007.new"), 7u);
  for (const char* const other :
       {"", "lock", "7.log", "0000000000.log", "0000000007.new", "0000000007.log~",
        "-000000007.log", "00000000007.log", "0000000007", ".log", "99999999999999999999999.log"})
    EXPECT_EQ(segment_of(other), std::nullopt) << other;
}

}  // namespace
}  // namespace ovid::store
