// A recording in a file, whose writer is killed at any moment.

#include "platform/disk/tape.hpp"

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "temporary_folder.hpp"
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/record/encoder.hpp"
#include "core/record/reader.hpp"
#include "platform/disk/recordings.hpp"

namespace ovid::disk {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t kSegmentsMax = 4;
/// More than so many segments hold.
constexpr int kManyEvents = 200'000;

/// Writes events that are numbered from 1, as a node does.
class Scribe {
 public:
  explicit Scribe(const std::string& path)
      : tape_(std::move(make_recording(path).file), kSegmentsMax) {}

  void write() {
    const observe::Stamp stamp{++count_, base::Time(1us * count_), observe::WallTime(1us * count_)};
    const observe::Event event = observe::RecordsAcknowledged{{1}, count_, count_ / 3};
    if (tape_.append(encoder_.encode(stamp, event))) return;
    tape_.begin_segment(encoder_.begin_segment(Tape::kSegmentBytes, stamp));
    ASSERT_TRUE(tape_.append(encoder_.encode(stamp, event)));
  }

 private:
  record::Encoder encoder_{{0}, 2};
  Tape tape_;
  std::uint64_t count_ = 0;
};

/// The numbers of the first and the last event; everything between them must be there.
std::pair<std::uint64_t, std::uint64_t> read_whole(const std::string& path) {
  const FileBytes file = read_file(path);
  const auto read = record::Run::of({{path, file.view()}});
  const auto* run = std::get_if<record::Run>(&read);
  EXPECT_TRUE(run) << std::get<std::string>(read);
  if (!run || run->processes().empty()) return {};
  record::Reader reader(run->processes().front());
  std::uint64_t first = 0;
  std::uint64_t last = 0;
  while (const auto entry = reader.next()) {
    const auto* event = std::get_if<observe::Event>(&entry->what);
    if (!event) {
      EXPECT_EQ(first, 0u) << "a gap in the middle";
      continue;
    }
    const std::uint64_t number = std::get<observe::RecordsAcknowledged>(*event).last;
    if (first == 0) first = number;
    EXPECT_TRUE(last == 0 || number == last + 1) << number << " after " << last;
    last = number;
  }
  EXPECT_EQ(reader.damage(), "");
  return {first, last};
}

TEST(ATape, KeepsWhatAKilledProcessHasWritten) {
  const TemporaryFolder temporary;
  const std::string path = temporary.path() + "/x.ovr";
  constexpr int kRuns = 5;
  std::uint64_t first_left = 0;
  for (int run = 0; run <= kRuns; ++run) {
    const int events = kManyEvents / kRuns * run;
    int told[2];
    ASSERT_EQ(pipe(told), 0);
    const pid_t child = fork();
    if (child == 0) {
      Scribe scribe(path);
      for (int i = 0; i <= events; ++i) scribe.write();
      static_cast<void>(::write(told[1], "x", 1));
      for (;;) scribe.write();
    }
    close(told[1]);
    char byte = 0;
    EXPECT_EQ(::read(told[0], &byte, 1), 1);
    close(told[0]);
    kill(child, SIGKILL);
    waitpid(child, nullptr, 0);
    const auto [first, last] = read_whole(path);
    EXPECT_GT(last, static_cast<std::uint64_t>(events));
    first_left = first;
  }
  EXPECT_GT(first_left, 1u) << "the last run has not replaced the oldest part";
}

TEST(ATape, TakesNoMoreSpaceThanItMayAndGivesBackWhatItDidNotUse) {
  const TemporaryFolder temporary;
  const std::string path = temporary.path() + "/x.ovr";
  {
    Scribe scribe(path);
    for (int i = 0; i < 100; ++i) scribe.write();
    EXPECT_EQ(read_file(path).size, Tape::kSegmentBytes);
  }
  EXPECT_LT(read_file(path).size, 10'000u);
  EXPECT_EQ(read_whole(path), std::pair(std::uint64_t{1}, std::uint64_t{100}));
  Scribe scribe(path);
  for (int i = 0; i < kManyEvents; ++i) scribe.write();
  EXPECT_EQ(read_file(path).size, kSegmentsMax * Tape::kSegmentBytes);
  const auto [first, last] = read_whole(path);
  EXPECT_GT(first, 1u);
  EXPECT_EQ(last, static_cast<std::uint64_t>(kManyEvents));
}

TEST(ATape, SaysThatTheDiskIsFullBeforeItWritesThere) {
  const TemporaryFolder temporary;
  const pid_t child = fork();
  if (child == 0) {
    signal(SIGXFSZ, SIG_IGN);
    const rlimit limit{Tape::kSegmentBytes, Tape::kSegmentBytes};
    setrlimit(RLIMIT_FSIZE, &limit);
    Tape tape(make_recording(temporary.path() + "/x.ovr").file, kSegmentsMax);
    record::Encoder encoder({0}, 2);
    tape.begin_segment(encoder.begin_segment(Tape::kSegmentBytes, {}));
    try {
      tape.begin_segment(encoder.begin_segment(Tape::kSegmentBytes, {}));
    } catch (const std::system_error& error) {
      _exit(std::string(error.what()).starts_with("cannot reserve space") ? 7 : 1);
    }
    _exit(2);
  }
  int status = 0;
  waitpid(child, &status, 0);
  EXPECT_EQ(WEXITSTATUS(status), 7);
}

TEST(ARecording, IsReplacedWithoutDisturbingItsWriter) {
  const TemporaryFolder temporary;
  const std::string path = temporary.path() + "/x.ovr";
  Scribe first(path);
  first.write();
  {
    Scribe second(path);
    second.write();
    first.write();
  }
  EXPECT_EQ(read_whole(path), std::pair(std::uint64_t{1}, std::uint64_t{1}));
  EXPECT_THROW(make_recording("/dev/null"), std::system_error);
  EXPECT_THROW(make_recording(temporary.path()), std::system_error);
}

TEST(ARecording, HasANewNameInAFolder) {
  const TemporaryFolder temporary;
  EXPECT_EQ(make_next_recording(temporary.path() + "/a", "0").path,
            temporary.path() + "/a/0-1.ovr");
  EXPECT_EQ(make_next_recording(temporary.path() + "/a", "0").path,
            temporary.path() + "/a/0-2.ovr");
  append(make_next_recording(temporary.path() + "/a", "1"), "bytes");
  const std::vector<FileBytes> files = read_recordings({temporary.path() + "/a"});
  ASSERT_EQ(files.size(), 3u);
  EXPECT_EQ(files[2].name, temporary.path() + "/a/1-1.ovr");
  EXPECT_EQ(files[2].view(), "bytes");
}

TEST(ARecording, TellsWhetherItsProcessStillWrites) {
  const TemporaryFolder temporary;
  const std::string path = temporary.path() + "/0.ovr";
  {
    const Recording recording = make_recording(path);
    EXPECT_TRUE(read_recordings({path}).front().is_written);
  }
  EXPECT_FALSE(read_recordings({path}).front().is_written);
}

}  // namespace
}  // namespace ovid::disk
