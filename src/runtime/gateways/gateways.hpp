#pragma once

// The gateways of one box, opened and closed as its service file changes. Passwords and TLS
// settings change in place, also when their files get new contents.

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "ovid/config/configuration.hpp"
#include "platform/zeromq/loop.hpp"
#include "platform/zeromq/resolver.hpp"
#include "replication/cluster/layout/calls.hpp"
#include "runtime/gateways/gateway.hpp"
#include "runtime/gateways/http/server.hpp"
#include "runtime/gateways/tls.hpp"

namespace ovid::gateways {

struct Secrets {
  std::vector<std::string> passwords{};      ///< any of them is accepted
  std::optional<net::KeyPair> server_key{};  ///< nullopt: that of the box
  std::vector<std::string> warnings{};       ///< about the passwords, for the log
  Tls tls{};
};

/// Used on the loop's thread, and destroyed before the loop.
class Gateways {
 public:
  struct Settings {
    net::Loop& loop;
    zmq::context_t& context;
    cluster::Calls& calls;
    std::string box;
    /// Called whenever a gateway opens or its stamp has changed. Throws base::CannotStart.
    std::function<Secrets(const config::Gateway&)> secrets;
    /// Returns a text that changes with the names and contents of its password and TLS files.
    std::function<std::string(const config::Gateway&)> stamp;
    std::function<void(const std::string&)> log;
    /// Returns this box's code of the application with that name.
    std::function<http::Code(const std::string&)> code;
    std::string host;  ///< of the box
    /// Returns the meter of the application with that name, or null.
    std::function<entities::CallMeter*(const std::string&)> meter;
  };

  explicit Gateways(Settings settings);
  Gateways(const Gateways&) = delete;
  Gateways& operator=(const Gateways&) = delete;
  ~Gateways();

  /// Opens and closes gateways to match; unchanged ones keep their connections. Returns one error
  /// for each that could not be opened, which keeps its previous settings if it has any; call it
  /// every second, to retry and to notice new contents of files. Only the first call waits for name
  /// resolution.
  std::vector<std::string> configure(const std::vector<config::Gateway>& gateways);
  /// Tells each gateway where its counterparts are. Call it inside a turn.
  void show_members(const std::function<Sentinel::View(const config::Gateway&)>& view_of);
  /// About the certificates in use, each with the name of its gateway.
  std::vector<std::string> certificate_warnings() const;
  /// Returns the earliest such time among those certificates in Unix seconds, or 0 without TLS.
  std::int64_t earliest(Validity::Time Validity::*time) const;
  /// Returns the errors and warnings that mean that no client can use a gateway, each with the name
  /// of that gateway. It is closed, or its certificates are not valid now.
  std::map<std::string, std::string> unusable() const;
  /// Returns the replies of the open HTTP gateways, by name.
  std::map<std::string, entities::ReplyCounts> http_replies() const;
  /// Whether every gateway listens, if only with its previous settings.
  bool all_open() const { return running_.size() == wanted_.size(); }
  /// As for one Gateway. Do not call configure() after shut_down().
  void drain();
  void shut_down();
  bool has_requests() const;
  bool is_delivering(base::Time now);
  void stop_reading();

 private:
  struct Running {
    config::Gateway gateway;
    std::unique_ptr<Gateway> source;
    std::vector<Validity> certificates;
    std::string stamp;  // of the files whose contents are in force
    std::string seen_stamp{};
    base::Time seen_at{};  // when the files first had that stamp
  };

  bool is_current(const config::Gateway& running) const;
  void close_if(const std::function<bool(const config::Gateway&)>& condition);
  void replace_if(const std::function<bool(const config::Gateway&)>& condition);
  std::vector<Gateway*> sources() const;
  void renew(Running& running, const config::Gateway& gateway);
  Secrets read_secrets(const config::Gateway& gateway) const;
  void update(const config::Gateway& gateway);
  net::Address address_of(const config::Gateway& gateway);
  void refuse_invalid_replacement(const std::string& name, const Tls& tls) const;
  std::unique_ptr<Gateway> open(const config::Gateway& gateway, const net::Address& address,
                                const Secrets& secrets);
  std::unique_ptr<StreamServer> server_for(const config::Gateway& gateway, const Secrets& secrets);

  const Settings settings_;
  const int connections_max_;  // an estimate for INFO; the loop's ClientLimit decides
  bool starting_ = true;
  net::Resolver resolver_;
  std::map<std::string, net::Resolution> resolved_;            // since the previous configure()
  std::map<std::string, config::Gateway> wanted_;              // by name
  std::map<std::string, entities::ReplyCounts> http_replies_;  // Counts that outlast a reopening.
  std::map<std::string, Running> running_;                     // by name
  std::map<std::string, std::string> closed_;  // names by error, from the latest configure()
  std::list<Running> replaced_;  // Old gateways that still answer their accepted requests.
};

}  // namespace ovid::gateways
