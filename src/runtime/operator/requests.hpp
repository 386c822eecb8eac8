#pragma once

// The requests that a box of a service answers on its operator channel, and their replies. All are
// encoded with replication/cluster/layout/codec.hpp.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <variant>
#include <vector>

#include "agents/entities/call_figures.hpp"
#include "replication/cluster/layout/calls.hpp"
#include "replication/cluster/layout/codec.hpp"
#include "replication/cluster/layout/fence.hpp"
#include "replication/cluster/layout/restore_plan.hpp"
#include "replication/cluster/layout/settings.hpp"

namespace ovid::app::rpc {

/// Empty on success.
using Errors = std::vector<std::string>;

/// The part of a layout that a box needs in order to connect to its peers.
struct Members {
  std::uint64_t grid = 0;  ///< 0: not founded
  cluster::Version version = 0;
  std::map<std::string, cluster::BoxNumber> boxes{};
  std::vector<std::string> files{};  ///< the applied files that are in force, oldest first

  static Members of(const cluster::Layout& layout);
  static auto fields(auto& self) {
    return std::tie(self.grid, self.version, self.boxes, self.files);
  }
};

struct Join {
  static constexpr std::string_view kName = "join";
  using Reply = Members;
  static auto fields(auto&) { return std::tie(); }
};

/// Whether the box can forward calls to an agent or, without one, whether its replicas are ready.
struct Probe {
  static constexpr std::string_view kName = "probe";
  struct Reply {
    std::string obstacle{};  ///< empty: ready
    bool unknown_agent = false;
  };
  std::optional<std::string> agent{};
  static auto fields(auto& self) { return std::tie(self.agent); }
};

struct Status {
  static constexpr std::string_view kName = "status";
  struct Reply {
    cluster::Layout layout{};
    cluster::Reports reports{};
    Errors problems{};  ///< of the box itself, such as a gateway that cannot listen
    Errors warnings{};  ///< do not make it unhealthy
    std::map<cluster::GroupId, std::uint64_t> reads{};  ///< see GroupMetrics::reads
    entities::Traffic traffic{};
    /// For each problem or warning about a worker that cannot start, the name of that worker.
    std::map<std::string, std::string> workers{};
    /// Only a brief reply has this. It lists the peers whose reports it leaves out.
    std::optional<std::vector<cluster::BoxNumber>> omitted{};
    /// This has the problems and warnings that mean that no client can use a gateway, each with the
    /// name of that gateway. An invalid certificate is among the warnings, because it keeps neither
    /// the box from being ready nor a file from being applied.
    std::map<std::string, std::string> unusable_gateways{};
    bool has_starting_worker = false;  ///< whether one problem is a starting worker
    static auto fields(auto& self) {
      return std::tie(self.layout, self.reports, self.problems, self.warnings);
    }
    static auto added(auto& self) {
      return std::tie(self.reads, self.traffic, self.workers, self.omitted, self.unusable_gateways,
                      self.has_starting_worker);
    }
  };
  /// A brief reply has only the box's own report, and the grid and the version of its layout.
  bool is_brief = false;
  bool requests_progress = false;  ///< See Supervisor::request_progress. Later replies show it.
  static auto fields(auto&) { return std::tie(); }
  static auto added(auto& self) { return std::tie(self.is_brief, self.requests_progress); }
};

struct Call {
  static constexpr std::string_view kName = "call";
  static constexpr std::uint32_t kTimeoutMsMax = 86'400'000;
  using Reply = cluster::Result;
  std::string agent{};
  std::string text{};
  std::uint32_t timeout_ms = 0;
  static auto fields(auto& self) { return std::tie(self.agent, self.text, self.timeout_ms); }
};

/// Names one attempt at a backup or restore. A box keeps only the latest attempt of a command, and
/// rejects the requests of earlier ones.
struct TransferId {
  std::uint64_t command = 0;  ///< random
  std::uint64_t attempt = 0;
  static auto fields(auto& self) { return std::tie(self.command, self.attempt); }
};

/// Takes an image of a group that the box leads.
struct BeginBackup {
  static constexpr std::string_view kName = "begin-backup";
  struct Reply {
    cluster::Coverage coverage{};
    std::uint64_t bytes = 0;
    static auto fields(auto& self) { return std::tie(self.coverage, self.bytes); }
  };
  TransferId transfer{};
  cluster::GroupId group = 0;
  static auto fields(auto& self) { return std::tie(self.transfer, self.group); }
};

/// A chunk of that image (image_chunks.hpp). Each can be asked for once, in order. Group 0 only
/// keeps the transfer from expiring.
struct Download {
  static constexpr std::string_view kName = "download";
  using Reply = std::string;
  TransferId transfer{};
  cluster::GroupId group = 0;
  std::uint64_t index = 0;
  cluster::SlotSet slots{};  ///< The slots that the chunks are to claim.
  static auto fields(auto& self) {
    return std::tie(self.transfer, self.group, self.index, self.slots);
  }
};

struct Upload {
  static constexpr std::string_view kName = "upload";
  using Reply = Errors;
  TransferId transfer{};
  std::uint64_t index = 0;  ///< counts the chunks of all images
  std::string chunk{};
  static auto fields(auto& self) { return std::tie(self.transfer, self.index, self.chunk); }
};

/// Makes a founder ready for a restore, with the images that it has been sent. It can be repeated.
/// Without `shards`, the box discards the upload. It is not sent below kSpreadRestoreLevel.
struct Stage {
  static constexpr std::string_view kName = "stage";
  struct Reply {
    bool has_images = false;  ///< If this is false, the upload has to be repeated.
    Errors refusal{};
    static auto fields(auto& self) { return std::tie(self.has_images, self.refusal); }
  };
  TransferId transfer{};
  cluster::Version seen = 0;
  cluster::RestoredShards shards{};   ///< of all founders
  std::vector<std::string> agents{};  ///< one for each uploaded image
  static auto fields(auto& self) {
    return std::tie(self.transfer, self.seen, self.shards, self.agents);
  }
};

// These correspond to the requests of cluster::Supervisor, and are repeated in the same way.

struct Restore {
  static constexpr std::string_view kName = "restore";
  using Reply = Errors;
  struct Further {
    std::string agent{};
    std::string type{};
    std::uint64_t images = 0;
    static auto fields(auto& self) { return std::tie(self.agent, self.type, self.images); }
  };
  TransferId transfer{};  ///< its command is the token of the change
  std::string agent{};
  std::string type{};
  bool delete_data = false;
  cluster::Version seen = 0;
  /// The other agents of the restore. Their images follow those of `agent`, in this order.
  std::vector<Further> further{};
  /// Their founders have staged them. If this is empty, the recipient founds all from its upload.
  cluster::RestoredShards shards{};
  static auto fields(auto& self) {
    return std::tie(self.transfer, self.agent, self.type, self.delete_data, self.seen);
  }
  static auto added(auto& self) { return std::tie(self.further, self.shards); }
};

struct Apply {
  static constexpr std::string_view kName = "apply";
  using Reply = Errors;
  cluster::Spec target{};
  cluster::Version seen = 0;
  bool delete_data = false;
  std::uint64_t token = 0;
  bool rebalance = false;
  static auto fields(auto& self) {
    return std::tie(self.target, self.seen, self.delete_data, self.token);
  }
  static auto added(auto& self) { return std::tie(self.rebalance); }
};

struct Abort {
  static constexpr std::string_view kName = "abort";
  using Reply = Errors;
  std::uint64_t token = 0;  ///< of the change
  static auto fields(auto& self) { return std::tie(self.token); }
};

struct Upgrade {
  static constexpr std::string_view kName = "upgrade";
  using Reply = Errors;
  cluster::Level level = 0;
  cluster::Version seen = 0;
  std::uint64_t token = 0;

  static auto fields(auto& self) { return std::tie(self.level, self.seen, self.token); }
};

struct Resume {
  static constexpr std::string_view kName = "resume";
  using Reply = Errors;
  std::string agent{};
  cluster::Version seen = 0;  ///< so that a late copy does not end the pause of a later restore

  static auto fields(auto& self) { return std::tie(self.agent, self.seen); }
};

struct Purge {
  static constexpr std::string_view kName = "purge";
  using Reply = cluster::PurgeStatus;
  std::uint64_t token = 0;
  cluster::Version seen = 0;  ///< A box with an earlier layout may still host a deleted replica.

  static auto fields(auto& self) { return std::tie(self.token, self.seen); }
};

using Command = std::variant<Join, Probe, Status, Call, BeginBackup, Download, Upload, Restore,
                             Apply, Abort, Upgrade, Resume, Stage, Purge>;

/// It names its recipient, because another box may have taken over the address.
struct Request {
  std::string service{};
  std::string box{};
  Command command{};
  cluster::Levels levels{};  ///< The levels that the sender supports.
  static auto fields(auto& self) { return std::tie(self.service, self.box, self.command); }
  static auto added(auto& self) { return std::tie(self.levels); }
};
/// Announces the levels of this program.
std::string encode(Request request);

/// What the transport has got back for a request.
struct Delivery {
  std::uint64_t id = 0;
  std::string box{};
  std::string body{};
  std::string error{};  ///< why there is no body
  bool key_rejected = false;
  bool maybe_executed = true;
};

/// Either the reply to a command, or the reason why there is none.
template <typename Sent>
struct Response {
  std::optional<typename Sent::Reply> reply{};
  std::string error{};
};

/// A Response without a reply, to any command of any level. The command was not executed.
std::string rejection(const std::string& error);

template <typename Sent>
std::string success(typename Sent::Reply reply) {
  return cluster::encode(Response<Sent>{std::move(reply)});
}

/// A rejection that no retry overcomes.
inline constexpr const char* kNotPermitted = "this command requires an operator key";
inline constexpr const char* kMalformedReply = "malformed reply; is the box a different version?";

/// How a level 1 box rejects every request of a later level.
inline constexpr const char* kFirstLevelRejection =
    "malformed request; is the box a different version?";

template <typename Sent>
Response<Sent> decode(const Delivery& response) {
  if (!response.error.empty()) return {.error = response.error};
  auto decoded = cluster::decode<Response<Sent>>(response.body)
                     .value_or(Response<Sent>{.error = kMalformedReply});
  if (decoded.error == kFirstLevelRejection) decoded.error = cluster::incompatibility("it", {});
  return decoded;
}

}  // namespace ovid::app::rpc
