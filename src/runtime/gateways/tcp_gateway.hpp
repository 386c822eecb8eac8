#pragma once

// The TCP listener for Redis and HTTP clients. A turn reads and writes each active connection at
// most once, and leaves the rest of them for the next turn if it takes long. Idle connections cost
// nothing. A ConnectionLifecycle makes the decisions for each connection.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "platform/disk/descriptor.hpp"
#include "platform/zeromq/descriptors.hpp"
#include "runtime/gateways/gateway.hpp"
#include "runtime/gateways/protocol/connection_lifecycle.hpp"
#include "runtime/gateways/protocol/stream_session.hpp"
#include "runtime/gateways/refusals.hpp"
#include "runtime/gateways/send_progress.hpp"
#include "runtime/gateways/tls.hpp"

namespace ovid::gateways {

class TcpGateway final : public Gateway {
 public:
  using Warn = std::function<void(const std::string&)>;

  /// Throws CannotStart.
  TcpGateway(disk::Descriptor listener, std::unique_ptr<StreamServer> server,
             net::ClientLimit limit, Warn warn, TlsContext tls = nullptr);

  Wait wait(bool accepts_input) override;
  void read(const Turn& turn) override;
  void flush(base::Time now) override;
  void drain() override { server_->drain(); }
  void shut_down() override;
  bool has_requests() const override { return !connections_.empty(); }
  bool is_delivering(base::Time now) override;
  void renew(const std::vector<std::string>& passwords, const TlsContext& tls,
             base::Time now) override;
  bool retire(base::Time now) override;
  void show_members(const Sentinel::View& view) override { server_->show_members(view); }

 private:
  struct Connection {
    Connection(TcpGateway& gateway, disk::Descriptor accepted, std::string address, base::Time now);

    disk::Descriptor socket;
    ConnectionLifecycle lifecycle;  // It outlives the session, which may activate it.
    const std::unique_ptr<StreamSession> session;
    std::optional<TlsStream> tls;
    std::size_t encrypted = 0;  // of the session's output, which keeps it until it is written
    std::size_t buffered = 0;   // its share of buffered_
    SendProgress progress;
  };

  /// The socket of a finished session, until its replies have arrived. Its input is discarded.
  struct Lingering {
    disk::Descriptor socket;
    ConnectionLifecycle lifecycle;
    SendProgress progress{};
  };

  bool watch(int descriptor, Connection* connection);
  void take_events();
  void close_connections(base::Time now);
  void poll_lingering(base::Time now);
  void accept_clients(base::Time now);
  void refuse_client(disk::Descriptor socket, base::Time now);
  void review_certificates(base::Time now);
  void retire_session(Connection& connection, base::Time now);
  void run_sessions();
  void activate(Connection& connection);
  void receive(Connection& connection);
  void decrypt(Connection& connection, std::string_view bytes);
  void send(Connection& connection);
  static void send_encrypted(Connection& connection);
  /// Returns how many bytes are written or discarded.
  static std::size_t write(Connection& connection, std::string_view bytes);
  void count_buffers(Connection& connection);
  void enforce_deadlines(base::Time now);
  void evict_largest();

  disk::Descriptor listener_;     // closed by shut_down()
  const disk::Descriptor epoll_;  // edge-triggered
  const std::unique_ptr<StreamServer> server_;
  const net::ClientLimit limit_;
  const Warn warn_;
  TlsContext tls_;  // of new connections; may be null
  base::Time accept_at_ = base::kNever;
  base::Time enforce_at_ = base::kNever;  // not later than the deadlines of any connection
  std::uint64_t accepted_ = 0;
  std::size_t buffered_ = 0;
  std::vector<char> scratch_;
  std::vector<Connection*> active_;
  std::map<int, Connection> connections_;  // by descriptor
  std::vector<int> unreviewed_;  // Their certificates have yet to be checked against tls_.
  Refusals refusals_;
  std::list<Lingering> lingering_;
  base::Time poll_at_ = base::kNever;  // of those
};

}  // namespace ovid::gateways
