#pragma once
// Reads recordings of what happened in nodes (format.hpp). All files together are one run, whatever
// each of them contains: one process of a node, or all nodes of a simulation.
//
//   const auto read = record::Run::of({{"0.ovr", bytes}, {"1.ovr", more}});  // or what is wrong
//   for (const record::Process& process : std::get<record::Run>(read).processes()) {
//     record::Reader reader(process);
//     while (const auto entry = reader.next()) ...
//   }

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "core/observe/stamp.hpp"
#include "core/record/entry.hpp"
#include "core/record/format.hpp"
#include "core/record/segment_reader.hpp"
#include "ovid/base/ids.hpp"

namespace ovid::record {

/// The recording of one process of a node.
struct Process {
  base::NodeId node;
  std::int64_t nodes = 0;         ///< of the grid
  base::Incarnation incarnation;  ///< 0: not known
  observe::WallTime began{};      ///< the recording

  struct Piece {
    std::string_view file;  ///< its name
    std::size_t at = 0;     ///< in the file
    Segment segment;
  };
  std::vector<Piece> pieces;  ///< in their order; for the Reader
  bool runs = false;          ///< it was still recording when the file was read
};

/// Name and bytes are borrowed by everything that is made from them.
struct File {
  std::string_view name;
  std::string_view bytes;
  bool is_written = false;  ///< by a process that runs
};

class Run {
 public:
  /// Or one line that names the file and what is wrong with it: it is empty, no recording, damaged,
  /// or of another version. A file that was cut at any byte is read up to there.
  static std::variant<Run, std::string> of(const std::vector<File>& files);

  /// Ordered by node, then by `began`.
  const std::vector<Process>& processes() const { return processes_; }

  /// The promise whose breaking ended a simulated run, and when (wall time; such a run begins at
  /// 0).
  struct Verdict {
    observe::WallTime at{};
    std::string why;
  };
  const std::optional<Verdict>& verdict() const { return verdict_; }
  /// Only simulated runs have them.
  const std::optional<Inputs>& inputs() const { return inputs_; }
  /// What belongs to no node, such as the events of simulated agents.
  const std::vector<Process>& others() const { return others_; }
  /// Of the boxes of a service. "c+d" if an id has passed from a removed box to a new one.
  const observe::Names& names() const { return names_; }

 private:
  std::optional<std::string> add(const File& file);
  void add(const File& file, std::size_t at, const Segment& segment);
  void finish();

  std::vector<Process> processes_;
  std::vector<Process> others_;
  std::optional<Verdict> verdict_;
  std::optional<Inputs> inputs_;
  observe::Names names_;
};

/// Gives the entries of a process, which is borrowed, in the order in which they happened.
class Reader {
 public:
  explicit Reader(const Process& process) : process_(process) {}

  /// Nothing at the end, or where the recording is damaged.
  std::optional<Entry> next();
  /// One line that names the file and the place; empty if there was no damage.
  const std::string& damage() const { return damage_; }

 private:
  std::optional<Entry> next_in_pieces();
  void note_damage();

  const Process& process_;
  std::size_t pieces_begun_ = 0;
  std::optional<SegmentReader> piece_;  // the last one that has begun
  std::vector<std::uint64_t> seen_;     // last seq by kind
  std::optional<Entry> held_;           // what comes after a Missing
  std::string damage_;
};

}  // namespace ovid::record
