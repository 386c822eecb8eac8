#pragma once
// A node records itself (`--record`, OVID_RECORD_DIR): each event is in the file before anything
// that the node does afterwards leaves it, so the recording of a process that was killed has its
// last moment. See disk/tape.hpp.
//
// Recording takes at most a twentieth of the node's time (observe::Budget). If it would take more,
// texts are left out for some time, and the recording says so. The steps of agents have a
// budget of their own, and their callers' events are never left out.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>

#include "core/node/input_reader.hpp"
#include "core/observe/budget.hpp"
#include "core/observe/chronicle.hpp"
#include "core/record/encoder.hpp"
#include "ovid/base/ids.hpp"
#include "platform/disk/recordings.hpp"
#include "platform/disk/tape.hpp"

namespace ovid::app {

/// Used on the node's thread.
class NodeRecording final : public observe::Sink, public node::InputReader {
 public:
  struct Options {
    std::string file;    ///< empty: none
    std::string folder;  ///< used if there is no file: for a new file of each process; may be empty
    std::size_t mib_max = 64;
    bool wanted() const { return !file.empty() || !folder.empty(); }
  };
  /// Everything but the figures that somebody may ask for each second.
  static constexpr observe::Kinds kKinds =
      observe::kRecordable -
      observe::Kinds::of<observe::LinkFigures, observe::NodeFigures, observe::GroupFigures>();

  /// Makes the file, or throws std::system_error. Records what the chronicle tells, which is
  /// borrowed. `tell` gets a line for people if the recording ends early, because the disk is full;
  /// the node goes on.
  NodeRecording(const Options& options, base::NodeId self, std::int64_t nodes,
                observe::Chronicle& chronicle, std::function<void(const std::string&)> tell);
  /// Marks the recording as complete.
  ~NodeRecording() override;
  NodeRecording(const NodeRecording&) = delete;
  NodeRecording& operator=(const NodeRecording&) = delete;

  void take(const observe::Stamp& stamp, const observe::Event& event) override;
  /// To be called at least when a turn of the node begins.
  void read(const node::Input& input) override;

  /// If not, the recording says that steps are missing.
  bool has_time_for_steps();
  void spend_on_steps(base::Duration time) { steps_budget_.spend(time); }
  /// Stamps and writes one step, or one event of a caller.
  void take(std::span<observe::AgentEvent> events);

 private:
  NodeRecording(disk::Recording made, const Options& options, base::NodeId self, std::int64_t nodes,
                observe::Chronicle& chronicle, std::function<void(const std::string&)> tell);
  bool begin_segment(const observe::Stamp& first);
  void keep_to_budget(const observe::Stamp& stamp);

  observe::Chronicle& chronicle_;
  const std::string path_;
  const std::function<void(const std::string&)> tell_;
  record::Encoder encoder_;
  std::optional<disk::Tape> tape_;  // none after it has ended
  observe::Names names_;            // in the header of the current segment
  observe::Budget budget_;
  unsigned taken_ = 0;  // events
  bool without_texts_ = false;
  observe::Budget steps_budget_{std::chrono::milliseconds(250)};  // Python needs long bursts
  std::uint64_t agent_events_ = 0;
  bool without_steps_ = false;
};

}  // namespace ovid::app
