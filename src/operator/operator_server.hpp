#pragma once

// Executes the requests of operators' commands in a box.

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "operator/health.hpp"
#include "operator/image_chunks.hpp"
#include "operator/requests.hpp"

#include "cluster/box/supervisor.hpp"

namespace ovid::app {

/// Used on the loop's thread, inside a turn. Borrows the supervisor.
class OperatorServer {
 public:
  /// Of the box, apart from its replicas.
  struct Condition {
    rpc::Errors problems;
    rpc::Errors warnings;
    bool serves;  ///< despite the problems
  };
  struct Host {
    std::string service;
    std::string box;
    std::function<void(const net::ReplyTo&, const std::string&)> respond;
    std::function<Condition()> condition;
  };

  OperatorServer(cluster::Supervisor& supervisor, Host host);

  void handle(const net::OperatorRequest& request);
  rpc::Probe::Reply probe(const rpc::Probe& probe) const;
  /// Frees the images of finished or abandoned backups and restores. False if there were none.
  bool expire_transfers(base::Time now);

 private:
  struct Transfer {
    base::Time expires{};
    std::map<cluster::GroupId, ImageSplitter> downloads{};
    ImageAssembler upload{};
    std::uint64_t uploaded_chunks = 0;
  };

  // Each returns the response, or an empty string if it responds later.
  std::string execute(const rpc::Join& join, const net::ReplyTo& to);
  std::string execute(const rpc::Probe& probe, const net::ReplyTo& to);
  std::string execute(const rpc::Status& status, const net::ReplyTo& to);
  std::string execute(const rpc::Call& call, const net::ReplyTo& to);
  std::string execute(const rpc::BeginBackup& begin, const net::ReplyTo& to);
  std::string execute(const rpc::Download& download, const net::ReplyTo& to);
  std::string execute(const rpc::Upload& upload, const net::ReplyTo& to);
  std::string execute(const rpc::Restore& restore, const net::ReplyTo& to);
  std::string execute(const rpc::Apply& apply, const net::ReplyTo& to);
  std::string execute(const rpc::Abort& abort, const net::ReplyTo& to);

  std::string dispatch(const net::OperatorRequest& request);
  GridHealth health() const { return {supervisor_.layout(), supervisor_.reports()}; }
  bool is_coordinator() const;
  Transfer* use_transfer(std::uint64_t id, bool create);

  cluster::Supervisor& supervisor_;
  const Host host_;
  std::map<std::uint64_t, base::ClientId> calls_;  // open ones, by sequence number
  std::uint64_t last_call_ = 0;
  std::map<std::uint64_t, Transfer> transfers_;
};

}  // namespace ovid::app
