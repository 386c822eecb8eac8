#pragma once

// Executes the requests of operators' commands in a box.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "agents/entities/call_meter.hpp"
#include "replication/cluster/box/supervisor.hpp"
#include "runtime/operator/health.hpp"
#include "runtime/operator/image_chunks.hpp"
#include "runtime/operator/requests.hpp"

namespace ovid::app {

/// Used on the loop's thread, inside a turn. Borrows the supervisor.
class OperatorServer {
 public:
  /// Of the box, apart from its replicas.
  struct Condition {
    rpc::Errors problems{};
    rpc::Errors warnings{};
    bool serves = true;    ///< despite the problems
    bool forwards = true;  ///< calls; if not, the first problem is the reason
    std::map<std::string, std::string> workers{};            ///< see rpc::Status::Reply::workers
    std::map<std::string, std::string> unusable_gateways{};  ///< likewise
    bool has_starting_worker = false;                        ///< likewise
  };
  struct Host {
    std::string service;
    std::string box;
    std::function<base::Time()> now;
    std::function<Condition()> condition;
    /// Why the boxes cannot run this service file; empty if they can.
    std::function<std::string(const std::string& file)> objection_to;
    std::size_t chunk_bytes = kImageChunkBytes;
    /// If these are set, the calls of applications are counted, and the status has the figures.
    std::function<entities::CallMeter*(const std::string& agent)> meter{};
    std::function<entities::Traffic()> traffic{};
    /// If it is set, it returns a directory that a removed box of this name has left, if any.
    std::function<std::string()> retired_directory{};
  };
  /// Whose key the sender holds.
  enum class Role : std::uint8_t { Operator, Observer, Box };
  struct Sender {
    Role role = Role::Operator;
    std::string connection{};  ///< opaque; equal for the requests of one connection
    /// Called at most once, during handle() or any later turn.
    std::function<void(const std::string& response)> respond{};
  };

  OperatorServer(cluster::Supervisor& supervisor, Host host);

  void handle(std::string_view request, const Sender& sender);
  rpc::Probe::Reply probe(const rpc::Probe& request) const;
  /// About once a second. Ends the calls whose callers have gone, and frees the images of finished
  /// or abandoned transfers. Returns true once such images are gone.
  bool tick();

 private:
  struct OpenCall {
    base::ClientId client{};
    Sender sender{};
    base::Time heard_at{};  // of its connection
    entities::MeteredCall metered{};
  };
  struct Transfer {
    std::uint64_t attempt = 0;
    std::uint64_t last_change = 0;  // the layout's token when the attempt began
    base::Time expires{};
    std::map<cluster::GroupId, ImageSplitter> downloads{};
    ImageAssembler upload{};
    std::uint64_t uploaded_chunks = 0;
  };

  // Each returns the response, or an empty string if it responds later.
  std::string execute(const rpc::Join& join, const Sender& sender);
  std::string execute(const rpc::Probe& request, const Sender& sender);
  std::string execute(const rpc::Status& status, const Sender& sender);
  std::string execute(const rpc::Call& call, const Sender& sender);
  std::string execute(const rpc::BeginBackup& begin, const Sender& sender);
  std::string execute(const rpc::Download& download, const Sender& sender);
  std::string execute(const rpc::Upload& upload, const Sender& sender);
  std::string execute(const rpc::Stage& stage, const Sender& sender);
  std::string execute(const rpc::Restore& restore, const Sender& sender);
  std::string execute(const rpc::Apply& apply, const Sender& sender);
  std::string execute(const rpc::Abort& abort, const Sender& sender);
  std::string execute(const rpc::Upgrade& upgrade, const Sender& sender);
  std::string execute(const rpc::Purge& purge, const Sender& sender);
  std::string execute(const rpc::Resume& resume, const Sender& sender);

  std::string dispatch(std::string_view request, const Sender& sender);
  GridHealth health() const { return {supervisor_.layout(), supervisor_.reports()}; }
  bool is_coordinator() const;
  void finish_call(std::uint64_t number, cluster::Result result);
  Transfer* use_transfer(const rpc::TransferId& id, bool create);
  void expire_transfers();
  void release(Transfer& transfer);

  cluster::Supervisor& supervisor_;
  const Host host_;
  std::map<std::uint64_t, OpenCall> calls_;  // by sequence number
  std::uint64_t last_call_ = 0;
  std::map<std::uint64_t, Transfer> transfers_;  // by command
  /// It ends the latest stream that the supervisor is to free, which so holds a second reference.
  std::shared_ptr<char> end_of_released_;
};

}  // namespace ovid::app
