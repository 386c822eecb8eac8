// A log of a few values is damaged at each of its bytes. The store is refused, or opened without
// its last transaction; no value is ever wrong.

#include <string>
#include <vector>

#include "machine.hpp"
#include <gtest/gtest.h>

namespace ovid::store_test {
namespace {

const std::string kLong(200, 'x');

/// Two segments with one value in each transaction: a, b, c in the first, d, e, f in the second.
class ADamagedLog : public testing::Test {
 protected:
  ADamagedLog() {
    machine_.start();
    for (const char* const value : {"a", "b", "c", "d", "e", "f"}) {
      machine_.append(value + kLong);
      machine_.sync();
    }
    for (const store::File& file : machine_.folder.files())
      files_.emplace_back(file.name, file.bytes);
  }

  /// "a,b" without the long rest of each value, or why the store is refused.
  std::string read(std::size_t damaged, const std::string& bytes) const {
    std::vector<store::File> files;
    for (std::size_t i = 0; i < files_.size(); ++i)
      files.push_back({files_[i].first, i == damaged ? bytes : files_[i].second});
    const auto read = store::read(files);
    if (const auto* const refusal = std::get_if<store::Refusal>(&read)) return refusal->why;
    const auto& agents = std::get<store::Contents>(read).agents;
    std::string text = agents.contains(kFirst) ? text_of(agents.at(kFirst)) : "";
    for (std::size_t at; (at = text.find(kLong)) != std::string::npos;)
      text.erase(at, kLong.size());
    return text;
  }

  std::size_t place_of(std::size_t file, char value) const {
    return files_[file].second.find(value + kLong) - store::kValueHeaderBytes;
  }

  Machine machine_;
  std::vector<std::pair<std::string, std::string>> files_;
};

TEST_F(ADamagedLog, IsRefusedWithTheFirstDamagedValueIfAnyIsBehindIt) {
  ASSERT_EQ(machine_.segments().size(), 2u);
  for (std::size_t file = 0; file < 2; ++file) {
    const std::string& good = files_[file].second;
    const std::size_t a = place_of(file, file == 0 ? 'a' : 'd');
    const std::size_t b = place_of(file, file == 0 ? 'b' : 'e');
    const std::size_t c = place_of(file, file == 0 ? 'c' : 'f');
    // The last value of all can have been torn.
    const std::size_t end = file == 0 ? c + store::bytes_on_disk(kLong.size() + 1) : c;
    for (std::size_t at = 0; at < end; ++at) {
      std::string bytes = good;
      bytes[at] = static_cast<char>(bytes[at] ^ 0x10);
      const std::size_t place = at < a ? 0 : at < b ? a : at < c ? b : c;
      const std::string result = read(file, bytes);
      // The zeros that fill up a value mean nothing.
      if (result != "a,b,c,d,e,f" || good[at] != '\0') {
        ASSERT_EQ(result, files_[file].first + " is damaged at byte " + std::to_string(place))
            << at;
      }
    }
  }
}

TEST_F(ADamagedLog, LosesItsLastTransactionOnly) {
  const std::string& good = files_[1].second;
  for (std::size_t at = place_of(1, 'f'); at < good.size(); ++at) {
    std::string bytes = good;
    bytes[at] = static_cast<char>(bytes[at] ^ 0x10);
    const std::string result = read(1, bytes);
    if (result != "a,b,c,d,e,f" ||
        at < place_of(1, 'f') + store::kValueHeaderBytes + kLong.size()) {
      ASSERT_EQ(result, "a,b,c,d,e") << at;
    }
  }
}

TEST_F(ADamagedLog, IsRefusedIfAnythingIsCutThatWasThereWhenItsFileGotItsName) {
  for (std::size_t size = 0; size < files_[1].second.size(); size += 8) {
    const std::string result = read(1, files_[1].second.substr(0, size));
    if (size < place_of(1, 'd'))
      ASSERT_EQ(result, "0000000002.log is damaged at byte 0") << size;
    else if (size < place_of(1, 'e'))
      ASSERT_EQ(result, "0000000002.log is damaged at byte " + std::to_string(place_of(1, 'd')));
    else
      ASSERT_TRUE(std::string("a,b,c,d,e,f").starts_with(result)) << result;
  }
}

TEST_F(ADamagedLog, IsRefusedIfAnyPartOfAFormerSegmentIsCut) {
  const std::size_t end = place_of(0, 'c') + store::kValueHeaderBytes + kLong.size() + 1;
  for (std::size_t size = 0; size < end; ++size)
    ASSERT_TRUE(read(0, files_[0].second.substr(0, size)).starts_with("0000000001.log is damaged"));
}

TEST_F(ADamagedLog, IsRefusedAlsoForTheLastValueOnceAnotherProcessHasStarted) {
  ASSERT_EQ(machine_.start(), std::nullopt);
  files_[1].second = machine_.folder.files()[1].bytes;
  const std::size_t f = place_of(1, 'f');
  std::string bytes = files_[1].second;
  bytes[f + 60] ^= 1;
  EXPECT_EQ(read(1, bytes), "0000000002.log is damaged at byte " + std::to_string(f));
}

TEST_F(ADamagedLog, DoesNotMindGarbageBehindItsEnd) {
  std::string bytes = files_[1].second;
  bytes.resize(place_of(1, 'f') + store::bytes_on_disk(kLong.size() + 1));
  bytes += std::string(1000, 'g');
  EXPECT_EQ(read(1, bytes), "a,b,c,d,e,f");
}

}  // namespace
}  // namespace ovid::store_test
